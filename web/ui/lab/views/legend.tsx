// SPDX-License-Identifier: MIT
// The meaning of the signs in the ring and in the space-time diagram.

import type { ComponentChildren } from "preact";
import { Badge, MessageSign, ValueSign } from "../../pictures/signs";
import { say } from "./say";
import "./views.css";

const KINDS = ["phase1", "phase2", "decision", "refusal", "other", "routine"] as const;
const BADGES = ["flag", "crown", "tick", "cross", "snow", "disk", "hourglass", "empty"] as const;
const LOOPS = {
  promises: "ring-group ring-promises is-quorum",
  votes: "ring-group look-0 is-quorum",
  few: "ring-group look-none",
  shared: "ring-shared",
} as const;
const STROKES = {
  sync: "M-6 0H6",
  lead: "M-14 0h28",
  chosen: "M0-11v22",
  lost: "M-13-8L6 4m-4-4l8 8m0-8l-8 8",
  fold: "M0-11v22",
  action: "M0-6l6 6-6 6-6-6z",
} as const;

function Entry({ text, children }: { text: string; children: ComponentChildren }) {
  return (
    <li>
      <svg viewBox="-15 -14 32 28" aria-hidden="true">
        {children}
      </svg>
      {text}
    </li>
  );
}

export function Legend() {
  return (
    <div class="legend-view">
      <ul aria-label={say("legend.messages")}>
        {KINDS.map((kind) => (
          <Entry key={kind} text={say(`legend.${kind}`)}>
            <MessageSign kind={kind} isReply={kind === "refusal"} />
          </Entry>
        ))}
        <Entry text={say("legend.reply")}>
          <MessageSign kind="phase1" isReply />
        </Entry>
        <Entry text={say("legend.held")}>
          <MessageSign kind="phase1" isHeld />
        </Entry>
      </ul>
      <ul aria-label={say("legend.nodes")}>
        {BADGES.map((sign) => (
          <Entry key={sign} text={say(`legend.${sign}`)}>
            <Badge sign={sign} />
          </Entry>
        ))}
        <Entry text={say("legend.timer")}>
          <path class="ring-timer" d="M0-9A9 9 0 1 1-9 0" />
        </Entry>
        <Entry text={say("legend.value")}>
          {[0, 1, 2].map((look) => (
            <ValueSign key={look} look={look} at={{ x: 10 * look - 9, y: look % 2 ? 6 : -4 }} />
          ))}
        </Entry>
        {(Object.keys(LOOPS) as (keyof typeof LOOPS)[]).map((name) => (
          <Entry key={name} text={say(`legend.${name}`)}>
            <circle class={LOOPS[name]} r={10} />
          </Entry>
        ))}
      </ul>
      <ul aria-label={say("legend.diagram")}>
        {(Object.keys(STROKES) as (keyof typeof STROKES)[]).map((name) => (
          <Entry key={name} text={say(`legend.${name}`)}>
            <path class={`legend-${name}`} d={STROKES[name]} />
          </Entry>
        ))}
      </ul>
      <p class="muted">{say("legend.ballot")}</p>
      <p class="muted">{say("legend.longBallot")}</p>
      <p class="muted">{say("legend.drag")}</p>
    </div>
  );
}
