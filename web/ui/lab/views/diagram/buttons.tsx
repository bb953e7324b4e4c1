// SPDX-License-Identifier: MIT
// The buttons of the space-time diagram. They zoom, and select messages without a pointer.

import { useMemo, useRef } from "preact/hooks";
import { say } from "../say";

const ICONS = { earlier: "M10 3L5 8l5 5", later: "M6 3l5 5-5 5", out: "M3 8h10", in: "M3 8h10M8 3v10" };

export function DiagramButtons(handlers: Record<keyof typeof ICONS, () => void>) {
  const latest = useRef(handlers);
  latest.current = handlers;
  return useMemo(
    () => (
      <div class="space-time-buttons">
        {(Object.keys(ICONS) as (keyof typeof ICONS)[]).map((name) => (
          <button
            key={name}
            type="button"
            title={say(`diagram.${name}`)}
            aria-label={say(`diagram.${name}`)}
            onClick={() => latest.current[name]()}
          >
            <svg viewBox="0 0 16 16" aria-hidden="true">
              <path d={ICONS[name]} />
            </svg>
          </button>
        ))}
      </div>
    ),
    [],
  );
}
