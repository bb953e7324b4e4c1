// SPDX-License-Identifier: MIT
// Above each page: the writes whose forms the user has left.

import { KeyText } from "./bytes-view";
import { say } from "./say";
import { forgetWrite, unattendedWrites, type Write } from "./writes";

export function Outcomes() {
  if (unattendedWrites.value.length === 0) return null;
  return (
    <div class="keys-outcomes keys-stack">
      {unattendedWrites.value.map((write) => (
        <Outcome key={write} write={write} />
      ))}
    </div>
  );
}

function Outcome({ write }: { write: Write }) {
  const { kind, name, link, isBusy, problem, conflict } = write;
  const failure = !isBusy && (problem || (conflict && say("write.conflict")));
  return (
    <div class={`keys-note keys-bar tone-${failure ? "bad" : isBusy ? "plain" : "good"}`}>
      <p role={failure ? "alert" : "status"}>
        {say(`write.${kind}`)}{" "}
        <a href={link}>
          <KeyText bytes={name} />
        </a>
        : {failure || say(isBusy ? "write.busy" : "write.done")}
      </p>
      {failure && kind === "save" && <a href={link}>{say("write.kept")}</a>}
      {!isBusy && (
        <button type="button" onClick={() => forgetWrite(write)}>
          {say("write.dismiss")}
        </button>
      )}
    </div>
  );
}
