// SPDX-License-Identifier: MIT
// Draws the cluster at one time as a ring. It turns drags into actions, and shows the card of the message at the
// pointer.

import { useMemo, useRef, useState } from "preact/hooks";
import type { Point } from "../../pictures/plane";
import { Ring } from "../../pictures/ring";
import type { RingGroup, RingMessage, RingPlate, Target } from "../../pictures/ring-model";
import type { Violation } from "../run/events";
import type { Flight, Moment } from "../run/recording";
import { instanceText, nodeName, type Protocol, valueText } from "./format";
import { hasLog } from "./log-model";
import { type Looks, looksOf } from "./looks";
import { MessageTooltip } from "./message-card";
import { carriedVote, isReply, labelLines, messageName } from "./message-text";
import { ringNode } from "./node-text";
import { isShown, mayDo, type Pointing, USUAL_TRIP } from "./pointing";
import { QuorumKey } from "./quorum-key";
import { lastChoices, type Quorums, quorumsOf } from "./quorums";
import { say, sayOfMessage } from "./say";
import { answerValue, wrongAnswer } from "./wrong-answer";
import "./views.css";

/**
 * In a box larger than this, the ring is magnified. Beside the log the ring needs less room, since its captions are
 * shorter.
 */
const USUAL_SIZE = { width: 470, height: 300 };
const USUAL_SIZE_WITH_LOG = { width: 390, height: 290 };

type Props = Pointing & { violation?: Violation; hidesPromises?: boolean; hidesChosen?: boolean };

function ringMessage(flight: Flight, { nodes }: Moment, looks: Looks): RingMessage {
  const { id, from, to, progress, kind } = flight;
  const isHeld = flight.due === null;
  const description = isHeld ? sayOfMessage("name.held", { name: messageName(flight) }) : messageName(flight);
  const { label, note } = labelLines(flight);
  const isIgnored = flight.type === "p2b" && kind === "phase2" && nodes[from - 1]?.member === "learner";
  const texts = { label, note: isIgnored ? sayOfMessage("label.learner") : note, description };
  return { id, from, to, progress, kind, isHeld, isReply: isReply(flight), look: looks(carriedVote(flight)), ...texts };
}

function plateOf(moment: Moment, protocol: Protocol, looks: Looks): RingPlate | undefined {
  const choices = lastChoices(moment);
  const [first] = choices;
  return (
    first && {
      title: protocol === "synod" ? say("plate") : say("plate.instance", { instance: instanceText(first, protocol) }),
      values: choices.map((vote) => ({ text: valueText(vote, 10), look: looks(vote) })),
      isAlarm: choices.length > 1,
    }
  );
}

function answerPlate(violation: Violation | undefined): RingPlate | undefined {
  const answer = violation && wrongAnswer(violation);
  if (!answer) return undefined;
  const title = say("plate.answer", { node: nodeName(answer.request.node) });
  return { title, values: [{ text: answerValue(answer) }], isAlarm: true };
}

/** Returns the parts of the ring that change only at events, not in each frame. */
function stillParts({ moment, violation, protocol, hidesPromises, hidesChosen }: Props) {
  const { members } = moment;
  const looks = looksOf(moment.actions);
  const found: Quorums = hidesChosen ? { tallies: [], shared: [] } : quorumsOf(moment);
  const quorums: Quorums = hidesPromises ? { tallies: found.tallies, shared: [] } : found;
  const groups = quorums.tallies.map(
    ({ vote, nodes, isChosen }): RingGroup => ({ kind: "votes", nodes, look: looks(vote), isQuorum: isChosen }),
  );
  const promisers = quorums.promises?.nodes;
  if (promisers)
    groups.push({ kind: "promises", nodes: promisers, isQuorum: promisers.length >= members.prepareQuorum });
  const options = { hidesPromises, hasLog: hasLog(moment, protocol), looks };
  return {
    looks,
    key: <QuorumKey {...{ quorums, members, protocol, looks }} />,
    ring: {
      nodes: moment.nodes.map((node) => ringNode(node, members, protocol, options)),
      groups,
      shared: quorums.shared,
      plate: answerPlate(violation) ?? plateOf(moment, protocol, looks),
      usualSize: options.hasLog ? USUAL_SIZE_WITH_LOG : USUAL_SIZE,
    },
  };
}

export function ClusterRing(props: Props) {
  const { moment, protocol, hidesPromises, hidesChosen, selected, trip = USUAL_TRIP } = props;
  const box = useRef<HTMLDivElement>(null);
  const [hover, setHover] = useState<{ id: number; near: Point }>();
  const [isGrabbed, setGrabbed] = useState(false);
  const still = useMemo(
    () => stillParts(props),
    [
      moment.nodes,
      moment.members,
      moment.chosen,
      moment.actions,
      moment.violation,
      props.violation,
      protocol,
      hidesPromises,
      hidesChosen,
    ],
  );
  const flights = moment.flights.filter((flight) => isShown(flight, props.showRoutine));
  const drags = (["deliver", "drop", "delay"] as const).filter((action) => mayDo(props, action));

  function onDrag(message: number, to: "deliver" | "drop" | number) {
    const flight = flights.find(({ id }) => id === message);
    if (typeof to === "string") props.onAct?.({ do: to, message });
    else if (flight?.due) {
      // Delay the message by at least one trip. So even after a short drag, the other messages of its round arrive
      // first.
      const trips = 1 + 4 * Math.max(0, flight.progress - to);
      props.onAct?.({ do: "delay", message, until: flight.due + Math.round(trips * trip) });
    }
  }
  function onHover(target: Target | undefined) {
    if (target?.kind !== "message") return setHover(undefined);
    const place = box.current?.querySelector(`[data-message="${target.id}"]`)?.getBoundingClientRect();
    // The card must not cover the nodes that the player may drag the message to.
    const right = box.current?.getBoundingClientRect().right ?? 0;
    setHover(place && { id: target.id, near: { x: right - 40, y: place.y + place.height / 2 } });
  }
  function onGrab(grabbed: boolean) {
    setGrabbed(grabbed);
    setHover(undefined);
    props.onGrab?.(grabbed);
  }

  const hovered = flights.find(({ id }) => id === hover?.id && !(selected?.kind === "message" && selected.id === id));
  return (
    <div ref={box} class="cluster-ring">
      <Ring
        label={say("ring")}
        {...still.ring}
        timers={moment.timers.map(({ node, at, wait }) => ({ node, left: 1 - (moment.at - at) / wait }))}
        cuts={moment.cuts}
        messages={flights.map((flight) => ringMessage(flight, moment, still.looks))}
        selected={selected}
        drags={drags}
        onSelect={props.onSelect}
        onHover={onHover}
        onGrab={onGrab}
        onDrag={drags.length ? onDrag : undefined}
      />
      {still.key}
      {hover && hovered && !isGrabbed && <MessageTooltip flight={hovered} near={hover.near} />}
    </div>
  );
}
