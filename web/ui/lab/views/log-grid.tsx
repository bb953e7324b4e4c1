// SPDX-License-Identifier: MIT
// The logs of all nodes, one below the other, above the values that are chosen. It fills its box, and grows with it.

import { useRef, useState } from "preact/hooks";
import { useSize } from "../../pictures/measure";
import { clamp } from "../../pictures/plane";
import { lookClass, ValueIcon } from "../../pictures/signs";
import type { Vote } from "../run/events";
import type { Moment } from "../run/recording";
import { bareValue, membersText, nodeName, type Protocol, valueText, voteText } from "./format";
import { type LogCell, type LogTable, logTable, SLOTS_MAX, SLOTS_MIN } from "./log-model";
import { type Looks, looksOf } from "./looks";
import { conditions, isLeader } from "./node-text";
import { say } from "./say";
import "./log-grid.css";

/** These sizes are multiples of the font's size. */
const NAMES_WIDTH = 5.6;
const SLOT_WIDTH = 5.3;
const ROW_HEIGHT = 2.9;
const ROW_HEIGHT_MAX = 3.9;
/** The height for the numbers of the slots, and for the legend. */
const MARGINS_HEIGHT = 4.4;
const USUAL_WIDTH = 39;
const FONT_PIXELS_MIN = 11;

function Entry({
  vote,
  state,
  looks,
}: {
  vote: Vote;
  state: Exclude<LogCell["state"], "empty"> | "chosen";
  looks: Looks;
}) {
  // A list of members is shown without its ballot, because a ballot such as 1.n1 would look like a part of the list.
  const list = vote.special === "members" && vote.value && membersText(vote.value);
  return (
    <div class={`log-entry is-${state} ${lookClass(looks(vote))}`} title={voteText(vote)}>
      <bdi>{list || (vote.special ? valueText(vote, 12) : bareValue(vote.value, 12))}</bdi>{" "}
      <small>
        <ValueIcon look={looks(vote)} />
        {list ? say("value.members") : vote.ballot}
      </small>
      <span class="unseen"> {say(`log.${state}`)}</span>
    </div>
  );
}

function Cell({
  cell: { state, vote, isApplied },
  isHarmed,
  looks,
}: {
  cell: LogCell;
  isHarmed: boolean;
  looks: Looks;
}) {
  return (
    <td class={`${isApplied ? "is-applied" : ""} ${isHarmed ? "is-harmed" : ""}`} data-state={state}>
      {vote && state !== "empty" ? (
        <Entry vote={vote} state={state} looks={looks} />
      ) : (
        <div class={`log-entry is-${state} look-none`}>{state !== "empty" && say(`log.${state}`)}</div>
      )}
    </td>
  );
}

interface RowProps {
  row: LogTable["rows"][number];
  harmedColumn: number;
  looks: Looks;
}

function Row({ row: { node, cells, behind }, harmedColumn, looks }: RowProps) {
  const condition = node.member === "outside" ? say("brief.outside") : conditions(node)[0];
  // A lag of one slot is not shown, because every follower has it until it hears of the decision.
  const lag = behind > 1 && say("log.behind", { count: behind });
  return (
    <tr class={node.process === "down" ? "is-down" : undefined} data-row={node.id}>
      <th scope="row" class={isLeader(node) ? "is-leader" : undefined}>
        {nodeName(node.id)} <small>{condition || (isLeader(node) && say("brief.leads")) || lag}</small>
      </th>
      {cells.map((cell, index) => (
        <Cell key={index} cell={cell} isHarmed={index === harmedColumn} looks={looks} />
      ))}
    </tr>
  );
}

function Head({ slot, isHarmed }: { slot: number; isHarmed: boolean }) {
  return (
    <th scope="col" class={isHarmed ? "is-harmed" : undefined}>
      {slot}
      {isHarmed && <span class="unseen"> {say("log.harmed")}</span>}
    </th>
  );
}

function ChosenCell({ votes, looks }: { votes: Vote[]; looks: Looks }) {
  const [vote, rival] = votes;
  return (
    <td>
      {rival ? (
        <div class="log-entry is-broken look-none" title={votes.map((each) => voteText(each)).join("\n")}>
          {say("log.two")}
        </div>
      ) : (
        vote && <Entry vote={vote} state="chosen" looks={looks} />
      )}
    </td>
  );
}

function Key({ isLog }: { isLog: boolean }) {
  const names = ["voted", "decided", "missing", ...(isLog ? (["applied"] as const) : [])] as const;
  return (
    <p class="log-key" aria-hidden="true">
      {names.map((name) => (
        <span key={name}>
          <i class={`log-entry look-none is-${name}`} />
          {say(`log.${name}`)}
        </span>
      ))}
    </p>
  );
}

function ScrollButton({ to, isOff, onClick }: { to: "earlier" | "later"; isOff: boolean; onClick(): void }) {
  const label = say(`log.${to}`);
  return (
    <button type="button" aria-label={label} title={label} aria-disabled={isOff} onClick={onClick}>
      {to === "earlier" ? "‹" : "›"}
    </button>
  );
}

export function LogGrid({ moment, protocol }: { moment: Moment; protocol: Protocol }) {
  const [box, { width, height }] = useSize();
  const font = Math.max(
    FONT_PIXELS_MIN,
    Math.min(width / USUAL_WIDTH, height / ((moment.nodes.length + 2.3) * ROW_HEIGHT)),
  );
  const count = clamp(Math.floor((width / font - NAMES_WIDTH) / SLOT_WIDTH), SLOTS_MIN, SLOTS_MAX);
  const [end, setEnd] = useState<number>();
  const { slots, chosen, harmed, lastEnd, rows } = logTable(moment, count, end);
  const shownEnd = slots.at(-1) ?? count;
  const wheeled = useRef(0);

  function scroll(by: number) {
    // At its end, the table follows the log again.
    setEnd(shownEnd + by >= lastEnd && !moment.violation ? undefined : Math.max(count, shownEnd + by));
  }
  function onWheel(event: WheelEvent) {
    const pixels = event.shiftKey ? event.deltaX + event.deltaY : event.deltaX;
    if (Math.abs(pixels) < Math.abs(event.deltaY)) return;
    event.preventDefault();
    wheeled.current += pixels / (SLOT_WIDTH * font);
    if (Math.abs(wheeled.current) >= 1) scroll(Math.trunc(wheeled.current));
    wheeled.current %= 1;
  }

  const rowHeight = Math.min(ROW_HEIGHT_MAX * font, (height - MARGINS_HEIGHT * font) / (rows.length + 1));
  const looks = looksOf(moment.actions);
  const unit = protocol === "register" ? "version" : "slot";
  return (
    <div ref={box} class="log-grid" style={{ fontSize: `${font.toFixed(1)}px`, "--row": `${Math.floor(rowHeight)}px` }}>
      <table aria-label={say(`log.${unit}s`)} onWheel={onWheel}>
        <thead>
          <tr>
            <th scope="col">{say(`log.${unit}`)}</th>
            {slots.map((slot) => (
              <Head key={slot} slot={slot} isHarmed={slot === harmed} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <Row key={row.node.id} row={row} harmedColumn={slots.indexOf(harmed ?? 0)} looks={looks} />
          ))}
        </tbody>
        <tfoot>
          <tr>
            <th scope="row">{say("log.chosen")}</th>
            {chosen.map((votes, index) => (
              <ChosenCell key={index} votes={votes} looks={looks} />
            ))}
          </tr>
        </tfoot>
      </table>
      <div class="log-foot">
        {lastEnd > count && <ScrollButton to="earlier" isOff={shownEnd === count} onClick={() => scroll(1 - count)} />}
        <Key isLog={unit === "slot"} />
        {lastEnd > count && <ScrollButton to="later" isOff={shownEnd === lastEnd} onClick={() => scroll(count - 1)} />}
      </div>
    </div>
  );
}
