// SPDX-License-Identifier: MIT
// The part of a link after "#", as docs/learning/lab.md defines it. A link is untrusted: this file checks its form,
// and the run checks whether its setup and actions are possible.

import type { Action, HandSetup, Setup, Time, TimedAction } from "../run/script";
import { say } from "./say";

export type Subject =
  { setup: Setup } | { shelf: "lesson" | "puzzle"; id: string; scene: number; step?: number; seen?: Time };
/** The contents of a link. For an exercise, `actions` has only those that follow the scene's preparation. */
export type Link = Subject & { actions: readonly TimedAction[]; at?: Time };

export const PROTOCOLS = ["synod", "register", "log"] as const;
const LENGTH_MAX = 500_000;
const QUOTED_MAX = 40;
const NUMBERS = ["nodes", "seed", "founders", "prepareQuorum", "voteQuorum"] as const;
const SWITCHES = ["holdTimers", "holdMessages"] as const;
const ARGUMENTS: Record<Action["do"], readonly string[]> = {
  propose: ["node", "value"],
  read: ["node"],
  timeout: ["node"],
  crash: ["node"],
  restart: ["node"],
  freeze: ["node"],
  thaw: ["node"],
  stall: ["node"],
  unstall: ["node"],
  wipe: ["node"],
  add: ["node"],
  remove: ["node"],
  replace: ["node"],
  cut: ["from", "to"],
  mend: ["from", "to"],
  deliver: ["message"],
  hold: ["message"],
  drop: ["message"],
  duplicate: ["message"],
  delay: ["message", "until"],
};

export function linkToHash(link: Link): string {
  const fields =
    "setup" in link ? setupFields(link.setup) : [`${link.shelf}=${encode(link.id)}`, `scene=${link.scene + 1}`];
  if ("shelf" in link && link.step !== undefined) fields.push(`step=${link.step + 1}`);
  if (link.actions.length > 0) fields.push(`do=${link.actions.map(actionField).join(",")}`);
  if ("shelf" in link && link.seen !== undefined) fields.push(`seen=${link.seen}`);
  if (link.at !== undefined) fields.push(`at=${link.at}`);
  return `#${fields.join("&")}`;
}

function setupFields(setup: Setup): string[] {
  const mutant = setup.mutant ? [`mutant=${encode(setup.mutant)}`] : [];
  if (setup.protocol === "sim") return [`sim=${encode(setup.options.join(" "))}`, ...mutant];
  return [
    `play=${setup.protocol}`,
    ...NUMBERS.filter((name) => setup[name] !== undefined).map((name) => `${name}=${setup[name]}`),
    ...SWITCHES.filter((name) => setup[name]).map((name) => `${name}=1`),
    ...mutant,
  ];
}

function actionField(action: TimedAction): string {
  const parts: Record<string, string | number> = action;
  return ["at", "do", ...ARGUMENTS[action.do]].map((name) => encode(String(parts[name]))).join(":");
}

/** Works as encodeURIComponent(), but also encodes the characters at which chat programs and Markdown end a link. */
function encode(text: string): string {
  const wellFormed = text.replace(/\p{Surrogate}/gu, "\ufffd");
  return encodeURIComponent(wellFormed).replace(/[!'()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16)}`);
}

/**
 * Parses a link. Returns undefined for the home page. Throws an Error with a text for the reader if it is malformed.
 */
export function linkFromHash(hash: string): Link | undefined {
  if (/^#?\/?$/.test(hash)) return undefined;
  if (hash.length > LENGTH_MAX) throw new Error(say("link.long", { max: LENGTH_MAX }));
  const fields = new Fields(unmangled(hash.slice(1)));
  const link = { ...readSubject(fields), actions: readActions(fields.take("do")), at: fields.number("at") };
  fields.expectNoMore();
  return link;
}

/** Repairs a link that a chat program has encoded again, escaped as HTML, or extended by the punctuation after it. */
function unmangled(text: string): string {
  const fields = (text.includes("=") ? text : decode(text)).replaceAll("&amp;", "&");
  const endsWithValue = /:propose:\d+:[^,&:]*$/.test(fields);
  return endsWithValue ? fields : fields.replace(/([.,;:!?)\]'*_]|%(20|22|3E|60)){1,8}$/i, "");
}

function readSubject(fields: Fields): Subject {
  for (const shelf of ["lesson", "puzzle"] as const) {
    const id = fields.text(shelf);
    if (id === undefined) continue;
    const [scene = 1, step, seen] = ["scene", "step", "seen"].map((name) => fields.number(name));
    return { shelf, id, scene: scene - 1, ...(step ? { step: step - 1 } : {}), ...(seen ? { seen } : {}) };
  }
  const options = fields.text("sim");
  const setup: Setup =
    options === undefined ? readHandSetup(fields) : { protocol: "sim", options: options.match(/\S+/g) ?? [] };
  const mutant = fields.text("mutant");
  return { setup: mutant ? { ...setup, mutant } : setup };
}

function readHandSetup(fields: Fields): HandSetup {
  const name = fields.text("play");
  if (name === undefined) throw new Error(say("link.subject"));
  const protocol = PROTOCOLS.find((each) => each === name);
  if (!protocol) throw new Error(say("link.protocol", { text: quoted(name) }));
  const setup: HandSetup = { protocol, nodes: 3, seed: 1 };
  for (const field of NUMBERS) {
    const number = fields.number(field);
    if (number !== undefined) setup[field] = number;
  }
  for (const field of SWITCHES) if (fields.number(field)) setup[field] = true;
  return setup;
}

function readActions(field: string | undefined): TimedAction[] {
  let earliest = 0;
  return (field ? field.split(",") : []).map((text, index) => {
    const [time = "", name = "", ...values] = text.split(":");
    const names = Object.hasOwn(ARGUMENTS, name) ? ARGUMENTS[name as Action["do"]] : undefined;
    if (names?.length !== values.length) throw new Error(say("link.action", { number: index + 1, text: quoted(text) }));
    const at = wholeNumber("do", time);
    if (at < earliest) throw new Error(say("link.order", { number: index + 1 }));
    earliest = at;
    const parts = values.map((value, place) => [
      names[place],
      names[place] === "value" ? decode(value) : wholeNumber("do", value),
    ]);
    return { at, do: name, ...Object.fromEntries(parts) };
  });
}

class Fields {
  private readonly unread = new Map<string, string>();

  constructor(text: string) {
    for (const field of text.split("&").filter(Boolean)) {
      const [name = "", ...value] = field.split("=");
      if (this.unread.has(name)) throw new Error(say("link.field", { text: quoted(name) }));
      this.unread.set(name, value.join("="));
    }
  }

  take(name: string): string | undefined {
    const value = this.unread.get(name);
    this.unread.delete(name);
    return value;
  }

  text(name: string): string | undefined {
    const value = this.take(name);
    return value && decode(value);
  }

  number(name: string): number | undefined {
    const value = this.take(name);
    return value === undefined ? undefined : wholeNumber(name, value);
  }

  expectNoMore(): void {
    const [name] = this.unread.keys();
    if (name !== undefined) throw new Error(say("link.field", { text: quoted(name) }));
  }
}

function wholeNumber(name: string, text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new Error(say("link.number", { name, text: quoted(text) }));
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new Error(say("link.encoding", { text: quoted(text) }));
  }
}

/** Returns true for a loopback host. A link with such a name does not work on another computer. */
export function isLocalHost(name: string): boolean {
  return /^(127(\.\d+){3}|0\.0\.0\.0|\[::1?\]|(.+\.)?localhost\.?)$/.test(name);
}

export function quoted(text: string): string {
  return text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}…` : text;
}

/**
 * Returns the simulator's options from what the reader has typed: a seed, options, or the whole command that the
 * simulator prints. Options that only affect the output are dropped.
 */
export function simOptions(typed: string): string[] {
  if (/^\s*\d+\s*$/.test(typed)) return ["--seed", typed.trim()];
  const options = typed.replace(/\|.*/, "").replace(/^.*decree\s+(sim|lab)\b/, "");
  return options.replace(/--(trace(=\S+)?|json|(svg|from|to|events)[=\s]+\S+)/g, "").match(/\S+/g) ?? [];
}
