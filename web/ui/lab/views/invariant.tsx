// SPDX-License-Identifier: MIT
// Shows the invariant that matters now, with the chosen values, or the harm if an invariant is broken.

import { useMemo } from "preact/hooks";
import type { Violation, Vote } from "../run/events";
import type { Moment, Recording } from "../run/recording";
import { inInstance, nodeNames, type Protocol, valueText, voteText } from "./format";
import { say } from "./say";
import { stakeText } from "./stake";
import { choiceOf, firstBeliever, harmOf } from "./violation";
import { answerStory, wrongAnswer } from "./wrong-answer";
import "./views.css";

const CHOSEN_SHOWN = 3;

interface InvariantProps {
  recording: Recording;
  moment: Moment;
  /** The moment itself lacks a violation that the checker finds later. */
  violation?: Violation;
  protocol: Protocol;
  hidesPromises?: boolean;
  hidesChosen?: boolean;
}

/** The checker's own words, for a reader who knows the simulator. */
export function Report({ violation: { checker, text } }: { violation: Violation }) {
  return (
    <details>
      <summary>{say("shout.report", { checker })}</summary>
      <p>{text}</p>
    </details>
  );
}

function Shout({ recording, moment, protocol, violation }: InvariantProps & { violation: Violation }) {
  const { conflict } = violation;
  const harm = harmOf(moment, violation);
  const answer = wrongAnswer(violation);
  const belief = (vote: Vote) => {
    const { node } = firstBeliever(recording, moment, vote);
    return node
      ? say("shout.believer", { vote: voteText(vote), node })
      : say("shout.believed", { vote: voteText(vote) });
  };
  const evidence = (vote: Vote) => {
    const chosen = choiceOf(moment, vote);
    const told = chosen
      ? say("shout.votes", { vote: voteText(chosen), voters: nodeNames(chosen.voters) })
      : belief(vote);
    return inInstance(told, vote, protocol);
  };
  return (
    <div class="invariant-view is-broken" role="alert">
      <strong>{say(`harm.${harm}`)}</strong>
      {conflict ? (
        <p class="invariant-values">
          {conflict.map((vote) => (
            <span key={vote.value}>{evidence(vote)} </span>
          ))}
        </p>
      ) : (
        <p>{answer ? answerStory(answer) : say(`harm.${harm}.about`)}</p>
      )}
      <p>{say(violation.occurred === undefined ? "shout.end" : "shout.late")}</p>
      {!conflict && <Report violation={violation} />}
    </div>
  );
}

function Stake({ moment, protocol, hidesPromises, hidesChosen }: InvariantProps) {
  const { chosen } = moment;
  const title = chosen.length > CHOSEN_SHOWN ? "chosen.last" : chosen.length ? "chosen" : "chosen.none";
  const texts = chosen
    .slice(-CHOSEN_SHOWN)
    .map((each) =>
      protocol === "synod"
        ? say("shout.votes", { vote: voteText(each), voters: nodeNames(each.voters) })
        : inInstance(valueText(each, 12), each, protocol),
    );
  return (
    <div class={chosen.length ? "invariant-view has-chosen" : "invariant-view"}>
      <p class="invariant-values">
        <strong>{say(hidesChosen ? "chosen.hidden" : title)} </strong>
        {texts.map((text) => (
          <span key={text}>{text} </span>
        ))}
      </p>
      <p class="invariant-stake">{stakeText(moment, protocol, hidesPromises)}</p>
    </div>
  );
}

export function Invariant(props: InvariantProps) {
  const { violation } = props;
  const { nodes, members, chosen } = props.moment;
  return useMemo(
    () => (violation ? <Shout {...props} violation={violation} /> : <Stake {...props} />),
    [nodes, members, chosen, violation, props.protocol, props.hidesPromises, props.hidesChosen],
  );
}
