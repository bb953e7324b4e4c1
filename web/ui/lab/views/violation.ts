// SPDX-License-Identifier: MIT
// A checker's finding in plain words.

import type { Violation, Vote } from "../run/events";
import type { Moment, Recording, Timed } from "../run/recording";
import type { Time } from "../run/script";
import { instanceText, isSameInstance, isSameValue, nodeName, nodeNames, voteText } from "./format";
import { say } from "./say";
import { answerSentence, type WrongAnswer, writeParts, wrongAnswer } from "./wrong-answer";

/** The kinds of harm, with the checkers that find them. */
const HARMS = {
  decided: ["agreement", "register-agreement"],
  unvoted: ["configurations"],
  stale: ["linearizability", "register-linearizability"],
  lost: ["durability"],
  twice: ["exactly_once", "register-exactly-once", "no_duplication"],
  order: ["apply_order", "total_order", "fifo"],
  ballot: ["ballots", "register-ballots", "incarnations"],
  stuck: ["liveness", "register-liveness", "register-convergence", "register-gap", "validity", "busy-loop"],
  assert: ["assert"],
};

export type Harm = keyof typeof HARMS | "chosen" | "other";

interface HarmEvent {
  at: Time;
  text: string;
}

const isAlike = (a: Vote, b: Vote) => isSameInstance(a, b) && isSameValue(a, b);

/** Returns the event at which a quorum has chosen this value, if one has. */
export const choiceOf = ({ chosen }: Moment, vote: Vote) => chosen.findLast((each) => isAlike(each, vote));

export function harmOf(moment: Moment, { checker, conflict }: Violation): Harm {
  if (conflict?.every((vote) => choiceOf(moment, vote))) return "chosen";
  const names = Object.keys(HARMS) as (keyof typeof HARMS)[];
  return names.find((name) => HARMS[name].includes(checker)) ?? "other";
}

/** Returns the values that a violation is about: the two of a conflict, or the first that is decided without a quorum. */
export function suspects(moment: Moment, violation: Violation): readonly Vote[] {
  if (harmOf(moment, violation) !== "unvoted") return violation.conflict ?? [];
  const decided = moment.nodes.flatMap(({ acceptor }) => acceptor.votes.filter((vote) => vote.decided));
  return decided.filter((vote) => !choiceOf(moment, vote)).slice(0, 1);
}

/** Returns the first node that takes this value as decided, and the time. `moment` is that of the violation. */
export function firstBeliever(recording: Recording, moment: Moment, vote: Vote): { at: Time; node?: string } {
  const state = recording
    .span(0, moment.at, false)
    .states.find(({ acceptor }) => acceptor.votes.some((each) => each.decided && isAlike(each, vote)));
  return { at: state?.at ?? moment.at, node: state && nodeName(state.id) };
}

/** The time at which the harm is done. A checker may find it later. */
export const harmTime = ({ at, occurred }: Timed<Violation>): Time => occurred ?? at;

function answerEvents(answer: WrongAnswer, at: Time): HarmEvent[] {
  const { missed } = answer;
  const write = missed ? [{ at: missed.returned, text: say("stale.write", writeParts(answer, missed)) }] : [];
  return [...write, { at, text: answerSentence(answer) }];
}

/** Returns the events that have done the harm. `moment` is that of the violation. */
export function harmEvents(recording: Recording, moment: Moment, violation: Timed<Violation>): HarmEvent[] {
  const answer = wrongAnswer(violation);
  if (answer) return answerEvents(answer, harmTime(violation));
  return suspects(moment, violation).map((vote) => {
    const { key, slot } = vote;
    const instance = key === undefined ? instanceText(vote, "log") : say("instance.register", { key, slot });
    const choice = choiceOf(moment, vote);
    if (choice) {
      const parts = { instance, vote: voteText(choice), voters: nodeNames(choice.voters) };
      return { at: choice.at, text: say("conflict.chosen", parts) };
    }
    const { at, node = say("conflict.someNode") } = firstBeliever(recording, moment, vote);
    return { at, text: say("conflict.decided", { instance, vote: voteText(vote), node }) };
  });
}
