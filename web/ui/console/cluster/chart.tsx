// SPDX-License-Identifier: MIT
// A small chart over time. A time without a measurement is a gap in the line.

import { bytes, clock } from "../format";
import { say } from "../say";
import "./chart.css";

const GAP_MS = 3500;

export interface Line<Point> {
  label: string;
  isDashed?: boolean;
  /** The index of the line's colour, from 0. */
  colour?: number;
  /** The points of this line, if it does not use those of the chart. */
  points?: readonly Point[];
  value(point: Point): number | undefined;
  /** The text of a value, if the chart's format is not enough. */
  text?(point: Point): string;
}

interface ChartProps<Point> {
  title: string;
  points: readonly Point[];
  lines: readonly Line<Point>[];
  from: number;
  to: number;
  /** The scale goes at least up to this value. */
  topMin: number;
  /** Two points that are more than this time apart are not joined by a line. */
  gapMs?: number;
  format(value?: number): string;
}

export function Chart<Point extends { at: number }>(props: ChartProps<Point>) {
  const { title, points, lines, from, to, topMin, format, gapMs = GAP_MS } = props;
  const values = lines.flatMap((line) => (line.points ?? points).flatMap((point) => line.value(point) ?? []));
  const peak = Math.max(0, ...values);
  const top = roundUp(Math.max(topMin, peak), format === bytes);
  const latest = (line: Line<Point>) => {
    const point = (line.points ?? points).findLast((point) => point.at > to - gapMs && line.value(point) !== undefined);
    return point ? (line.text?.(point) ?? format(line.value(point))) : format();
  };
  return (
    <figure class="chart" aria-label={title}>
      <h3>{title}</h3>
      <dl>
        {lines.map((line) => (
          <div key={line.label}>
            <dt class={line.isDashed ? "dashed" : undefined} style={colourOf(line)}>
              {line.label}
            </dt>
            <dd>{latest(line)}</dd>
          </div>
        ))}
      </dl>
      {values.length === 0 ? (
        <p class="chart-empty">{say("chart.empty")}</p>
      ) : (
        <div class="chart-plot" role="img" aria-label={say("chart.peak", { peak: format(peak), time: clock(from) })}>
          <div class="chart-scale">
            <span>{format(top)}</span>
            <span>{format(top / 2)}</span>
            <span>0</span>
          </div>
          <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
            <path class="chart-grid" d="M0 0h100M0 50h100M0 100h100" />
            {lines.map((line) => (
              <path
                key={line.label}
                class={line.isDashed ? "chart-line dashed" : "chart-line"}
                style={colourOf(line)}
                d={pathOf(line, props, top)}
              />
            ))}
          </svg>
          <div class="chart-times">
            <span>{clock(from)}</span>
            <span>{clock(to)}</span>
          </div>
        </div>
      )}
    </figure>
  );
}

const colourOf = ({ colour }: { colour?: number }) =>
  colour === undefined ? undefined : { "--curve": `var(--value${colour % 8})` };

function roundUp(value: number, isBinary: boolean): number {
  if (isBinary) return 2 ** Math.ceil(Math.log2(value));
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 3, 4, 6, 8].find((factor) => factor * power >= value) ?? 10);
}

/** Returns the SVG path of a line. Each piece begins with a short stroke, so that a single measurement is visible. */
function pathOf<Point extends { at: number }>(line: Line<Point>, chart: ChartProps<Point>, top: number): string {
  const { from, to, gapMs = GAP_MS } = chart;
  const points = line.points ?? chart.points;
  return points
    .map((point, index) => {
      const value = line.value(point);
      if (value === undefined) return "";
      const previous = points[index - 1];
      const place = `${((100 * (point.at - from)) / (to - from)).toFixed(2)} ${(100 - (100 * value) / top).toFixed(1)}`;
      const continues = previous && line.value(previous) !== undefined && point.at - previous.at < gapMs;
      return continues ? `L${place}` : `M${place}m-.5 0h.5`;
    })
    .join("");
}
