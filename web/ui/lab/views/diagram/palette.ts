// SPDX-License-Identifier: MIT
// The colours of the theme for a canvas, which cannot read style sheets.

import { useLayoutEffect, useState } from "preact/hooks";

const VARIABLES = {
  card: "card",
  sunken: "sunken",
  line: "line",
  ink: "ink",
  muted: "muted",
  accent: "accent",
  bad: "bad",
  leader: "leader",
  phase1: "phase1",
  phase2: "phase2",
  decision: "decision",
  refusal: "bad",
  other: "muted",
  routine: "muted",
};

export type Colour = keyof typeof VARIABLES;
export type Palette = Record<Colour, string>;

function readPalette(): Palette {
  const probe = document.body.appendChild(document.createElement("span"));
  probe.style.setProperty("forced-color-adjust", "none");
  const palette = { ...VARIABLES };
  for (const colour of Object.keys(VARIABLES) as Colour[]) {
    probe.style.color = `var(--${VARIABLES[colour]})`;
    palette[colour] = getComputedStyle(probe).color;
  }
  probe.remove();
  return palette;
}

export function usePalette(): Palette {
  const [palette, setPalette] = useState(readPalette);
  useLayoutEffect(() => {
    const update = () => setPalette(readPalette());
    const scheme = matchMedia("(prefers-color-scheme: dark)");
    const observer = new MutationObserver(update);
    scheme.addEventListener("change", update);
    observer.observe(document.documentElement, { attributeFilter: ["data-theme"] });
    return () => {
      scheme.removeEventListener("change", update);
      observer.disconnect();
    };
  }, []);
  return palette;
}
