// SPDX-License-Identifier: MIT
// The last events as a list, newest first, and a live region that speaks a few of them.

import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Moment, Recording } from "../run/recording";
import type { Time } from "../run/script";
import { type Protocol, timeDigits, timeText } from "./format";
import { sayInStory } from "./say";
import { type Line, spokenText, storyUntil } from "./story";
import "./views.css";

const PLAYING_INTERVAL_MS = 3000;
const RESTING_DELAY_MS = 250;

interface NarrationProps {
  recording: Recording;
  moment: Moment;
  protocol: Protocol;
  isPlaying: boolean;
  onSeek(at: Time): void;
}

const lineKey = ({ at, text }: Line) => `${at} ${text}`;

function Speaker({ lines, isPlaying }: { lines: Line[]; isPlaying: boolean }) {
  const [spoken, setSpoken] = useState("");
  const story = useRef({ heard: lines, lines }).current;
  story.lines = lines;
  useEffect(() => {
    const speak = () => {
      const [heardLast, last] = [story.heard.at(-1), story.lines.at(-1)];
      const known = new Set(story.heard.map(lineKey));
      const text =
        heardLast && (last?.at ?? -1) < heardLast.at
          ? sayInStory("back", { event: last?.text ?? sayInStory("empty") })
          : spokenText(
              story.lines.filter((line) => !known.has(lineKey(line))),
              isPlaying,
            );
      story.heard = story.lines;
      if (text) setSpoken(text);
    };
    const timer = isPlaying ? setInterval(speak, PLAYING_INTERVAL_MS) : setTimeout(speak, RESTING_DELAY_MS);
    return () => clearTimeout(timer);
  }, [isPlaying || lines]);
  return (
    <p class="unseen" aria-live="polite" aria-atomic="true">
      {spoken}
    </p>
  );
}

/** Moves the focus through the list with the arrow keys. The Tab key stops only once in the whole list. */
function moveFocus(event: KeyboardEvent & { currentTarget: HTMLElement }): void {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!step) return;
  const buttons = [...event.currentTarget.querySelectorAll("button")];
  buttons[buttons.indexOf(event.target as HTMLButtonElement) + step]?.focus();
  event.preventDefault();
}

export function Narration({ recording, moment, protocol, isPlaying, onSeek }: NarrationProps) {
  const seek = useRef(onSeek);
  seek.current = onSeek;
  const lines = useMemo(
    () => storyUntil(recording, moment, protocol),
    [recording, recording.previous(moment.at + 1), moment.actions, moment.chosen, moment.answers, protocol],
  );
  const list = useRef<HTMLOListElement>(null);
  const hadFocus = list.current?.contains(document.activeElement);
  useEffect(() => {
    if (hadFocus && document.activeElement === document.body) list.current?.focus({ preventScroll: true });
  }, [lines]);
  return useMemo(
    () => (
      <div class="narration-view">
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: The list scrolls, so the keyboard must reach it. */}
        <ol ref={list} tabIndex={0} aria-label={sayInStory("label")} onKeyDown={moveFocus}>
          {lines.length === 0 && <li class="muted">{sayInStory("empty")}</li>}
          {[...new Map(lines.map((line) => [lineKey(line), line]))].reverse().map(([key, { at, text, tone }]) => (
            <li key={key} class={`story-${tone}`}>
              <button type="button" tabIndex={-1} title={sayInStory("seek")} onClick={() => seek.current(at)}>
                {timeText(at, timeDigits(protocol))}
              </button>
              <span>{text}</span>
            </li>
          ))}
        </ol>
        <Speaker lines={lines} isPlaying={isPlaying} />
      </div>
    ),
    [lines, isPlaying],
  );
}
