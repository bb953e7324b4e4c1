// SPDX-License-Identifier: MIT
// Figures as people read them. A figure that was not measured is a dash, never a zero.

import { say } from "./say";

const UNKNOWN = "–";
const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
const whole = new Intl.NumberFormat(undefined, { maximumFractionDigits: 0 });
const short = new Intl.NumberFormat(undefined, { maximumSignificantDigits: 3 });
const time = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });

export const count = (number?: number): string => (number === undefined ? UNKNOWN : whole.format(number));
export const clock = (atMs: number): string => time.format(atMs);
export const names = (members: readonly { name: string }[]): string => members.map(({ name }) => name).join(", ");

export function bytes(size?: number): string {
  if (size === undefined) return UNKNOWN;
  const power = Math.min(BYTE_UNITS.length - 1, Math.floor(Math.log2(Math.max(1, size)) / 10));
  return `${short.format(size / 1024 ** power)}\u00a0${BYTE_UNITS[power]}`;
}

export function duration(seconds?: number): string {
  if (seconds === undefined) return UNKNOWN;
  return seconds < 1
    ? say("unit.ms", { number: short.format(seconds * 1000) })
    : say("unit.s", { number: short.format(seconds) });
}
