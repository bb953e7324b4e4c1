// SPDX-License-Identifier: MIT
// The form that grants a lease, and the buttons of an open one.

import { useState } from "preact/hooks";
import { useWrite } from "./change";
import { grantLease, type Lease, revokeLease } from "./leases";
import { ItemHeading, Problem, useFocus } from "./parts";
import { keysLink } from "./place";
import { say } from "./say";

/** The longest lease that the store grants. */
const SECONDS_MAX = 9_000_000_000;

export function NewLease() {
  const { isBusy, problem, write } = useWrite();
  const seconds = useFocus<HTMLInputElement>();

  function submit(event: Event) {
    event.preventDefault();
    void write(async () => {
      const id = await grantLease(Number(seconds.current?.value));
      if (seconds.current?.isConnected) location.replace(`#/leases?id=${id}`);
    });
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
  const { isBusy, problem, write } = useWrite();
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
          onClick={() => write(() => revokeLease(lease.id))}
        >
          {say("revoke.confirm")}
        </button>
        <button type="button" onClick={onCancel}>
          {say("cancel")}
        </button>
      </div>
    </>
  );
}
