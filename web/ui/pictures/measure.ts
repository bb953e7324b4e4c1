// SPDX-License-Identifier: MIT
// The sizes of elements and texts. A picture may grow with its box, but its text never shrinks.

import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Size } from "./plane";

export const SMALL_FONT = "11px system-ui, sans-serif";
export const BOLD_FONT = "bold 12px system-ui, sans-serif";
const WIDTHS_MAX = 4000;

const widths = new Map<string, number>();
let ruler: CanvasRenderingContext2D | null = null;

export function textWidth(text: string, font = SMALL_FONT): number {
  const known = widths.get(font + text);
  if (known !== undefined) return known;
  ruler ??= document.createElement("canvas").getContext("2d");
  if (!ruler) return text.length * 7;
  ruler.font = font;
  const { width } = ruler.measureText(text);
  if (widths.size >= WIDTHS_MAX) widths.clear();
  widths.set(font + text, width);
  return width;
}

/** Shortens a text that is too wide. A name keeps its end, since names often differ only there. */
export function fitText(text: string, width: number, font: string, isName: boolean): string {
  if (textWidth(text, font) <= width) return text;
  const letters = [...text];
  for (let kept = Math.min(letters.length - 1, Math.floor(width / 4)); kept > 0; kept--) {
    const tail = isName ? Math.ceil(kept / 2) : 0;
    const short = `${letters.slice(0, kept - tail).join("")}…${letters.slice(letters.length - tail).join("")}`;
    if (textWidth(short, font) <= width) return short;
  }
  return "…";
}

/** Returns a ref for an element, and the element's current size. */
export function useSize() {
  const box = useRef<HTMLDivElement>(null);
  const [size, setSize] = useState<Size>({ width: 0, height: 0 });
  useLayoutEffect(() => {
    const element = box.current;
    if (!element) return;
    const observer = new ResizeObserver(() => setSize({ width: element.clientWidth, height: element.clientHeight }));
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return [box, size] as const;
}

/**
 * Works as useSize(), for a picture that is magnified in a box larger than `usual`. The size is in the picture's units.
 */
export function useScaledSize(usual: Size | undefined) {
  const [box, pixels] = useSize();
  const scale = usual ? Math.max(1, Math.min(pixels.width / usual.width, pixels.height / usual.height)) : 1;
  const size = useMemo(() => ({ width: pixels.width / scale, height: pixels.height / scale }), [pixels, scale]);
  return [box, size, scale] as const;
}
