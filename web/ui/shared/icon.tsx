// SPDX-License-Identifier: MIT
// Line icons on a grid of 16. They are decoration: the control around an icon carries the name.

import "./controls.css";

const PATHS = {
  logo: "M6 3.5a2 2 0 1 0 4 0 2 2 0 1 0-4 0M1 12a2 2 0 1 0 4 0 2 2 0 1 0-4 0M11 12a2 2 0 1 0 4 0 2 2 0 1 0-4 0M7 5.3l-3 5M9 5.3l3 5M5 12h6",
  sun: "M5 8a3 3 0 1 0 6 0 3 3 0 1 0-6 0M8 1v1M8 14v1M1 8h1M14 8h1M3 3l.8.8M13 13l-.8-.8M3 13l.8-.8M13 3l-.8.8",
  moon: "M14 9.5A6.2 6.2 0 1 1 6.5 2 5.4 5.4 0 0 0 14 9.5z",
  copy: "M5.5 5.5H14V14H5.5zM3 10.5H2V2h8.5v1",
  check: "M2.5 8.5l4 4 7-9",
  close: "M3.5 3.5l9 9M12.5 3.5l-9 9",
  play: "M4.5 2.5v11l9-5.5z",
  pause: "M4 3h2v10H4zM10 3h2v10h-2z",
  step: "M3 3.5v9L10 8zM13 3v10",
  back: "M13 3.5v9L6 8zM3 3v10",
  enlarge: "M2 6V2h4M10 2h4v4M14 10v4h-4M6 14H2v-4",
  undo: "M5.5 2.5L2 6l3.5 3.5M2 6h8a3.75 3.75 0 0 1 0 7.5H7",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
