// SPDX-License-Identifier: MIT
// The form that opens a run of the simulator: that of a seed, or one in which a broken rule does harm.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { openRun } from "../run/open";
import { linkToHash, simOptions } from "./link";
import { findFailure, RULES, type Rule, ruleOf, SEARCHED_SEEDS } from "./rules";
import { say } from "./say";

/** Runs one search at a time, and opens its result. `note` tells the reader how it goes. */
function useSearch() {
  const [note, setNote] = useState("");
  const current = useRef<object>(null);
  function cancel() {
    current.current = null;
    setNote("");
  }
  async function search(rule: Rule, first: number) {
    const own = {};
    current.current = own;
    const tell = (text: string) => {
      if (current.current === own) setNote(text);
      return current.current === own;
    };
    try {
      const found = await findFailure(openRun, rule, first, (seed) => tell(say("sim.trying", { seed })));
      if (!found) tell(say("sim.notFound", { count: SEARCHED_SEEDS }));
      else if (tell("")) location.hash = linkToHash({ ...found, actions: [] });
    } catch (error) {
      tell((error as Error).message);
    }
  }
  useLayoutEffect(() => cancel, []);
  return { note, search, cancel };
}

export function SimForm({ options, mutant: given = "" }: { options: string; mutant?: string }) {
  const [mutant, setMutant] = useState(given);
  const { note, search, cancel } = useSearch();
  const rule = ruleOf(mutant);
  const seedOnShow = mutant === given ? Number(/--seed[= ](\d{1,9})\b/.exec(options)?.[1] ?? 0) : 0;
  return (
    <form
      class="sim-form"
      onSubmit={(event) => {
        event.preventDefault();
        const typed = String(new FormData(event.currentTarget).get("options"));
        location.hash = linkToHash({ setup: { protocol: "sim", options: simOptions(typed), mutant }, actions: [] });
      }}
    >
      <label class="sim-rule">
        {say("sim.rule")}
        <select
          value={mutant}
          onChange={(event) => {
            cancel();
            setMutant(event.currentTarget.value);
          }}
        >
          <option value="">{say("sim.rule.none")}</option>
          {RULES.map((each) => (
            <option key={each.name} value={each.mutant}>
              {say(`rule.${each.name}`)}
            </option>
          ))}
          {given && !ruleOf(given) && <option value={given}>{given}</option>}
        </select>
      </label>
      {rule && (
        <div class="sim-search">
          <button type="button" class="primary" onClick={() => search(rule, seedOnShow + 1)}>
            {say("sim.search")}
          </button>
          <span role="status">{note}</span>
        </div>
      )}
      <label>
        {say("sim.options")}
        <input
          name="options"
          defaultValue={options}
          required
          maxLength={2000}
          autocapitalize="off"
          spellcheck={false}
        />
      </label>
      <button type="submit">{say("sim.open")}</button>
    </form>
  );
}
