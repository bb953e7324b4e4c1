// SPDX-License-Identifier: MIT
// The page of leases: the time that each has left, and the keys of the open one (#/leases?id=DECIMAL).

import type { Int64 } from "../api";
import { count, span } from "../format";
import { query } from "../route";
import { KeyText } from "./bytes-view";
import { LeaseButtons, NewLease } from "./lease-forms";
import { type Lease, PAGE_LEASES, readLease, readLeaseIds, readLeases } from "./leases";
import { leaseName } from "./pairs";
import { Fact, ItemHeading, ListAndItem, Progress, usePages } from "./parts";
import { keysLink, leaseIn } from "./place";
import { usePolled } from "./polling";
import { say } from "./say";
import { PAGE_KEYS } from "./store";

const COUNTDOWN_MS = 1000;

export function LeasesPage() {
  const open = leaseIn("id");
  const isNew = query.value.has("new");
  return (
    <ListAndItem title={say("leases.title")} isOpen={isNew || open !== undefined} list={<LeaseList open={open} />}>
      {isNew && <NewLease />}
      {open && <LeaseCard key={open} id={open} />}
      {!isNew && !open && <p class="card muted">{say("leases.about")}</p>}
    </ListAndItem>
  );
}

function LeaseList({ open }: { open?: Int64 }) {
  const ids = usePolled("", readLeaseIds);
  const { items, bar } = usePages(ids.data ?? [], PAGE_LEASES);
  const times = usePolled<Map<Int64, Lease>>(
    items.join(),
    (signal, last) => readLeases(items, signal, last),
    COUNTDOWN_MS,
  );
  return (
    <>
      <div class="keys-heading">
        <h2 tabIndex={-1}>{say("leases.list")}</h2>
        <button type="button" onClick={() => location.assign("#/leases?new=1")}>
          {say("grant.title")}
        </button>
      </div>
      {ids.error?.kind === "denied" ? (
        <p class="keys-note tone-warn">{say("leases.denied")}</p>
      ) : (
        <Progress of={times.error ? times : ids} />
      )}
      {ids.data?.length === 0 && <p class="muted">{say("leases.none")}</p>}
      {bar}
      <ul class="keys-rows keys-leases" aria-label={say("leases.list")}>
        {items.map((id) => (
          <li key={id}>
            <a href={`#/leases?id=${id}`} aria-current={id === open}>
              <span class="bytes">{leaseName(id)}</span>
              <small>{timeLeft(times.data?.get(id))}</small>
              <FirstKey keys={times.data?.get(id)?.keys} />
            </a>
          </li>
        ))}
      </ul>
    </>
  );
}

function FirstKey({ keys }: { keys?: readonly string[] }) {
  if (!keys) return null;
  return (
    <span class="muted">
      {keys[0] === undefined ? say("leases.noKeys") : <KeyText bytes={keys[0]} size={96} />}
      {keys.length > 1 && ` ${say("leases.moreKeys", { count: count(keys.length - 1) })}`}
    </span>
  );
}

function timeLeft(lease?: Lease): string {
  if (!lease) return "";
  return lease.secondsLeft < 0 ? say("leases.ended") : say("leases.left", { time: span(lease.secondsLeft) });
}

function LeaseCard({ id }: { id: Int64 }) {
  const polled = usePolled<Lease>(id, (signal, last) => readLease(id, signal, last), COUNTDOWN_MS);
  const lease = polled.data;
  const { items, bar } = usePages(lease?.keys ?? [], PAGE_KEYS);
  return (
    <div class="card keys-stack">
      <ItemHeading back="#/leases">{say("lease.title", { id: leaseName(id) })}</ItemHeading>
      <Progress of={polled} />
      {lease && lease.secondsLeft < 0 && <p role="status">{say("lease.ended")}</p>}
      {lease && lease.secondsLeft >= 0 && (
        <>
          <dl class="keys-facts">
            <Fact name={say("lease.left")}>{span(lease.secondsLeft)}</Fact>
            <Fact name={say("lease.granted")}>{span(lease.secondsGranted)}</Fact>
            <Fact name={say("lease.keys")}>{lease.keys.length.toLocaleString()}</Fact>
          </dl>
          <progress class="keys-time" aria-hidden="true" value={lease.secondsLeft} max={lease.secondsGranted} />
          <LeaseButtons lease={lease} />
          {bar}
          <ul class="keys-rows" aria-label={say("lease.keys")}>
            {items.map((key) => (
              <li key={key}>
                <a href={keysLink({ key })}>
                  <KeyText bytes={key} />
                </a>
              </li>
            ))}
          </ul>
        </>
      )}
    </div>
  );
}
