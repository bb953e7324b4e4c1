// SPDX-License-Identifier: MIT
// The first page: an invitation, the lessons and puzzles with the reader's progress, the playground and the simulator.

import { Icon } from "../../shared/icon";
import { isCompleted } from "../guide/progress";
import { lessons } from "../lessons";
import type { Exercise } from "../lessons/exercise";
import { puzzles } from "../puzzles";
import { PROTOCOLS } from "./link";
import { say } from "./say";
import { SimForm } from "./sim-form";
import "./home.css";

export function Home() {
  return (
    <>
      <Invitation />
      <Shelf name="lesson" exercises={lessons} />
      <Shelf name="puzzle" exercises={puzzles} />
      <section>
        <h2>{say("playground")}</h2>
        <p class="muted">{say("playground.about")}</p>
        <ul class="shelf">
          {PROTOCOLS.map((protocol) => (
            <li key={protocol}>
              <a class="card" href={`#play=${protocol}&nodes=${protocol === "log" ? 5 : 3}`}>
                <span class="shelf-mark">
                  <Icon name="play" />
                </span>
                <strong>{say(`protocol.${protocol}`)}</strong>
                <span class="muted">{say(`protocol.${protocol}.about`)}</span>
              </a>
            </li>
          ))}
        </ul>
      </section>
      <section>
        <h2>{say("sim")}</h2>
        <p class="muted">{say("sim.about")}</p>
        <SimForm options="7" />
      </section>
      <footer class="muted">
        {say("home.real")} <a href="licences.txt">{say("home.licences")}</a>
      </footer>
    </>
  );
}

function Invitation() {
  const index = lessons.findIndex(({ id }) => !isCompleted(id));
  const next = lessons[index];
  return (
    <div class="hero">
      <div>
        <h1>{say("home.title")}</h1>
        <p>{say("home.lead")}</p>
        <div class="hero-calls">
          {next && (
            <a class="call" href={`#lesson=${next.id}`}>
              {index === 0 ? say("home.start") : say("home.continue", { number: index + 1 })}
            </a>
          )}
          <a class={next ? undefined : "call"} href="#play=synod">
            {say("home.play")}
          </a>
        </div>
      </div>
      <Friends />
    </div>
  );
}

function Friends() {
  const friends = [
    { x: 150, y: 44, drink: "tea" },
    { x: 250, y: 190, drink: "coffee" },
    { x: 50, y: 190, drink: "water" },
  ] as const;
  return (
    <svg class="friends" viewBox="0 0 300 234" aria-hidden="true">
      <path d="M150 44L250 190H50z" />
      <rect x="190" y="110" width="20" height="14" rx="7" fill="var(--phase1)" />
      <rect x="90" y="110" width="20" height="14" rx="3" fill="var(--phase2)" />
      <circle cx="150" cy="190" r="8" fill="var(--decision)" />
      {friends.map(({ x, y, drink }) => (
        <g key={drink}>
          <circle cx={x} cy={y} r="40" />
          <text x={x} y={y + 5}>
            {say(`home.wish.${drink}`)}
          </text>
        </g>
      ))}
    </svg>
  );
}

function Shelf({ name, exercises }: { name: "lesson" | "puzzle"; exercises: readonly Exercise[] }) {
  const done = exercises.filter(({ id }) => isCompleted(id)).length;
  return (
    <section>
      <div class="shelf-head">
        <h2>{say(`shelf.${name}`)}</h2>
        <span class="muted">{say("home.progress", { done, count: exercises.length })}</span>
      </div>
      <p class="muted">{say(`shelf.${name}.about`)}</p>
      <ol class="shelf">
        {exercises.map(({ id, title, summary }, index) => (
          <li key={id}>
            <a class="card" href={`#${name}=${id}`}>
              <span class="shelf-mark" data-done={isCompleted(id)}>
                {isCompleted(id) ? <Icon name="check" /> : index + 1}
              </span>
              <strong>{title()}</strong>
              <span class="muted">{summary()}</span>
              {isCompleted(id) && <span class="unseen">{say("home.done")}</span>}
            </a>
          </li>
        ))}
      </ol>
    </section>
  );
}
