// SPDX-License-Identifier: MIT
// A table of figures. A narrow window scrolls it sideways, and a heading of numbers sorts it.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { say } from "./say";
import "./insight.css";

export interface Column<Row> {
  title: string;
  cell(row: Row): ComponentChildren;
  /** If this is given, the column has numbers, and can be sorted by them. */
  number?(row: Row): number;
}

interface TableProps<Row> {
  title: string;
  rows: readonly Row[];
  columns: readonly Column<Row>[];
  empty: string;
  /** Rows beyond this number appear only after a click on a button. */
  limit?: number;
  /** The rows cannot be sorted, because their order has a meaning, as in a tree. */
  isFixed?: boolean;
}

export function Table<Row>({ title, rows, columns, empty, limit = Infinity, isFixed }: TableProps<Row>) {
  const [order, setOrder] = useState<number>();
  const [isWhole, setWhole] = useState(false);
  const number = columns[order ?? -1]?.number;
  const sorted = number ? [...rows].sort((a, b) => number(b) - number(a)) : rows;
  return (
    <div class="card table-card">
      <h2>{title}</h2>
      {rows.length === 0 ? (
        <p class="muted">{empty}</p>
      ) : (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the table.
        <section class="table-box" aria-label={title} tabIndex={0}>
          <table>
            <thead>
              <tr>
                {columns.map((column, index) => (
                  <th class={column.number && "number"} aria-sort={index === order ? "descending" : undefined}>
                    {column.number && !isFixed ? (
                      <button type="button" onClick={() => setOrder(index)}>
                        {column.title}
                      </button>
                    ) : (
                      column.title
                    )}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {sorted.slice(0, isWhole ? undefined : limit).map((row) => (
                <tr>
                  {columns.map((column) => (
                    <td class={column.number && "number"}>{column.cell(row)}</td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        </section>
      )}
      {rows.length > limit && (
        <button type="button" class="table-more" onClick={() => setWhole(!isWhole)}>
          {say(isWhole ? "table.fewer" : "table.all", { count: rows.length })}
        </button>
      )}
    </div>
  );
}

/** A horizontal bar. `part` and `more` are fractions of the whole width, and `more` is drawn paler. */
export function Bar({ part, more = 0 }: { part: number; more?: number }) {
  const width = (some: number) => `${100 * Math.min(1, some || 0)}%`;
  return (
    <svg class="gauge" aria-hidden="true">
      <rect class="pale" width={width(part + more)} height="100%" />
      <rect width={width(part)} height="100%" />
    </svg>
  );
}
