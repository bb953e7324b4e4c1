// SPDX-License-Identifier: MIT
// The page of leases: the time that each has left, and the keys of the open one (#/leases?id=DECIMAL).

import { useState } from "preact/hooks";
import type { Int64 } from "../api";
import { query } from "../route";
import { KeyText } from "./bytes-view";
import { LeaseButtons, NewLease } from "./lease-forms";
import { type Lease, PAGE_LEASES, readLease, readLeaseIds, readTimes } from "./leases";
import { leaseName } from "./pairs";
import { Fact, ItemHeading, ListAndItem, Pager, Progress } from "./parts";
import { keysLink, leaseIn } from "./place";
import { usePolled } from "./polling";
import { say } from "./say";
import { PAGE_KEYS } from "./store";

const COUNTDOWN_MS = 1000;

function duration(total: number): string {
  const [days, hours, minutes] = [
    Math.floor(total / 86_400),
    Math.floor(total / 3600) % 24,
    Math.floor(total / 60) % 60,
  ];
  if (days > 0) return say("time.days", { days, hours });
  if (hours > 0) return say("time.hours", { hours, minutes });
  return say(minutes > 0 ? "time.minutes" : "time.seconds", { minutes, seconds: total % 60 });
}

/** Returns one page of a list, and the bar that turns the pages. */
function usePages<Item>(all: readonly Item[], size: number) {
  const [wanted, setPage] = useState(0);
  const pages = Math.ceil(all.length / size);
  const page = Math.max(0, Math.min(wanted, pages - 1));
  const items = all.slice(page * size, (page + 1) * size);
  const place = { first: page * size + 1, last: page * size + items.length, count: all.length.toLocaleString() };
  const bar = pages > 1 && (
    <div class="keys-bar">
      <p class="muted">{say("page.place", place)}</p>
      <Pager
        words="page"
        back={page > 0 && (() => setPage(page - 1))}
        forth={page + 1 < pages && (() => setPage(page + 1))}
      />
    </div>
  );
  return { items, bar };
}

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
  const times = usePolled(items.join(), (signal) => readTimes(items, signal), COUNTDOWN_MS);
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
      <ul class="keys-rows" aria-label={say("leases.list")}>
        {items.map((id) => (
          <li key={id}>
            <a href={`#/leases?id=${id}`} aria-current={id === open}>
              <span class="bytes">{leaseName(id)}</span>
              <small>{timeLeft(times.data?.get(id))}</small>
            </a>
          </li>
        ))}
      </ul>
    </>
  );
}

function timeLeft(lease?: Lease): string {
  if (!lease) return "";
  return lease.secondsLeft < 0 ? say("leases.ended") : say("leases.left", { time: duration(lease.secondsLeft) });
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
            <Fact name={say("lease.left")}>{duration(lease.secondsLeft)}</Fact>
            <Fact name={say("lease.granted")}>{duration(lease.secondsGranted)}</Fact>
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
