// SPDX-License-Identifier: MIT
// The form that grants a lease, and the buttons of an open one.

import { useState } from "preact/hooks";
import { page, query } from "../route";
import { grantLease, type Lease, newLeaseId, revokeLease } from "./leases";
import { leaseName } from "./pairs";
import { ItemHeading, Problem, useFocus } from "./parts";
import { keysLink } from "./place";
import { say } from "./say";
import { useWrite } from "./writes";

/** The longest lease that the store grants. */
const SECONDS_MAX = 9_000_000_000;

export function NewLease() {
  const { isBusy, problem, write } = useWrite("grant");
  const seconds = useFocus<HTMLInputElement>();

  function submit(event: Event) {
    event.preventDefault();
    const id = newLeaseId();
    const link = `#/leases?id=${id}`;
    const open = () => query.value.has("new") && page.value === "leases" && location.replace(link);
    void write(
      { kind: "grant", name: leaseName(id), link },
      () => grantLease(id, Number(seconds.current?.value)),
      open,
    );
  }

  return (
    <form class="card keys-stack" onSubmit={submit}>
      <ItemHeading back="#/leases">{say("grant.title")}</ItemHeading>
      <label class="keys-field">
        {say("grant.seconds")}
        <input ref={seconds} type="number" required min={1} max={SECONDS_MAX} defaultValue="600" />
      </label>
      <p class="muted">{say("grant.about")}</p>
      <Problem text={problem} />
      <div class="keys-buttons">
        <button type="submit" class="primary" aria-disabled={isBusy}>
          {say("grant.confirm")}
        </button>
      </div>
    </form>
  );
}

export function LeaseButtons({ lease }: { lease: Lease }) {
  const [isAsking, setAsking] = useState(false);
  if (isAsking) return <Revocation lease={lease} onCancel={() => setAsking(false)} />;
  return (
    <div class="keys-buttons">
      <button type="button" onClick={() => location.assign(keysLink({ new: "1", lease: lease.id }))}>
        {say("lease.add")}
      </button>
      <button type="button" onClick={() => setAsking(true)}>
        {say("lease.revoke")}
      </button>
    </div>
  );
}

function Revocation({ lease, onCancel }: { lease: Lease; onCancel(): void }) {
  const { isBusy, problem, write, cancel } = useWrite(`revoke ${lease.id}`);
  const target = { kind: "revoke", name: leaseName(lease.id), link: `#/leases?id=${lease.id}` } as const;
  return (
    <>
      <p ref={useFocus<HTMLParagraphElement>()} tabIndex={-1} class="keys-note tone-bad">
        {say("revoke.question")}
      </p>
      <Problem text={problem} />
      <div class="keys-buttons">
        <button
          type="button"
          class="keys-danger"
          aria-disabled={isBusy}
          onClick={() => write(target, () => revokeLease(lease.id))}
        >
          {say("revoke.confirm")}
        </button>
        <button type="button" aria-disabled={isBusy} onClick={() => cancel(onCancel)}>
          {say("cancel")}
        </button>
      </div>
    </>
  );
}
