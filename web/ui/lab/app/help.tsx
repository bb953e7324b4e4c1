// SPDX-License-Identifier: MIT
// The keys and the meaning of the signs, as a tab and as the window that “?” opens.

import { useLayoutEffect, useRef } from "preact/hooks";
import { Legend } from "../views/legend";
import { say } from "./say";
import { SHORTCUTS } from "./shortcuts";
import { isHelpOpen } from "./view";

const ARROWS: Partial<Record<string, string>> = { ArrowLeft: "←", ArrowRight: "→" };

export function Help() {
  return (
    <>
      <dl class="shortcuts">
        {[{ keys: ["1–7"], name: "node" } as const, ...SHORTCUTS].map(({ keys, name }) => (
          <div key={name}>
            <dt>
              {keys.map((key) => (
                <kbd key={key}>{key === " " ? say("key.space") : (ARROWS[key] ?? key)}</kbd>
              ))}
            </dt>
            <dd>{say(`key.${name}`)}</dd>
          </div>
        ))}
      </dl>
      <p>{say("help.messages")}</p>
      <p>{say("help.time")}</p>
      <Legend />
    </>
  );
}

function Window() {
  const dialog = useRef<HTMLDialogElement>(null);
  function onClose() {
    isHelpOpen.value = false;
  }
  useLayoutEffect(() => {
    dialog.current?.showModal();
    return onClose;
  }, []);
  return (
    <dialog ref={dialog} class="card help-window" aria-labelledby="help-title" onClose={onClose}>
      <form method="dialog">
        <h2 id="help-title">{say("tab.help")}</h2>
        <button type="submit">{say("help.close")}</button>
      </form>
      <Help />
    </dialog>
  );
}

export function HelpWindow() {
  return isHelpOpen.value ? <Window /> : null;
}
