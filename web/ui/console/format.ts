// SPDX-License-Identifier: MIT
// Figures as people read them. A figure that was not measured is a dash, never a zero.

import { say } from "./say";

const UNKNOWN = "–";
const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
const whole = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat(undefined, { maximumSignificantDigits: 3 });
const time = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });
const date = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium", hourCycle: "h23" });

export const rate = (number?: number): string => (number === undefined ? UNKNOWN : short.format(number));
export const count = (number?: number): string => (number === undefined ? UNKNOWN : whole.format(number));
export const clock = (atMs: number): string => time.format(atMs);
export const names = (members: readonly { name: string }[]): string => members.map(({ name }) => name).join(", ");

/** Formats a time of day, with the date unless that is today. */
export const moment = (atMs: number): string =>
  (new Date(atMs).toDateString() === new Date().toDateString() ? time : date).format(atMs);

/** A length of time in whole seconds or coarser, with two units at most. */
export function span(length: number): string {
  const total = Math.max(0, Math.floor(length));
  const [days, hours, minutes] = [
    Math.floor(total / 86_400),
    Math.floor(total / 3600) % 24,
    Math.floor(total / 60) % 60,
  ];
  if (days > 0) return say("time.days", { days, hours });
  if (hours > 0) return say("time.hours", { hours, minutes });
  return say(minutes > 0 ? "time.minutes" : "time.seconds", { minutes, seconds: total % 60 });
}

export function bytes(size?: number): string {
  if (size === undefined) return UNKNOWN;
  const power = Math.min(BYTE_UNITS.length - 1, Math.floor(Math.log2(Math.max(1, size)) / 10));
  return `${(power === 0 ? whole : short).format(size / 1024 ** power)}\u00a0${BYTE_UNITS[power]}`;
}

export function duration(seconds?: number): string {
  if (seconds === undefined) return UNKNOWN;
  return seconds < 1
    ? say("unit.ms", { number: short.format(seconds * 1000) })
    : say("unit.s", { number: short.format(seconds) });
}
