// SPDX-License-Identifier: MIT
// Shows the lines of C in which a run's mutant differs from the shipped code.

import type { Run, SourceChange } from "../run/recording";
import { say } from "./puzzle-words";
import "./mutation.css";

/** One line of the diff. The panel is narrow, so the line keeps half of its indentation, and wraps. */
function Line({ line, margin }: { line: string; margin: number }) {
  const sign = line[0];
  const Tag = sign === "-" ? "del" : sign === "+" ? "ins" : "span";
  return (
    <Tag class="mutation-line">
      <span>{sign}</span>
      <code style={{ marginLeft: `${(indentation(line) - margin) / 2}ch` }}>
        {line
          .slice(1)
          .match(/\S+ */g)
          ?.map((word, index) => (
            <span key={index}>{word}</span>
          ))}
      </code>
    </Tag>
  );
}

function indentation(line: string): number {
  return Math.min(16, line.slice(1).search(/\S/));
}

function Change({ file, line, lines }: SourceChange) {
  const filled = lines.filter((text) => indentation(text) >= 0);
  const margin = Math.min(...filled.map(indentation));
  return (
    <figure>
      <figcaption>{say("source.place", { file, line })}</figcaption>
      {filled.map((text, index) => (
        <Line key={index} line={text} margin={margin} />
      ))}
    </figure>
  );
}

export function Mutation({ run }: { run: Run }) {
  return (
    <div class="mutation">
      <p>{say("source")}</p>
      {run.mutation?.map((change) => (
        <Change key={change} {...change} />
      ))}
    </div>
  );
}
