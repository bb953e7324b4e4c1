// SPDX-License-Identifier: MIT
// Users, their roles, and what those allow (#/users?user=NAME or ?role=NAME). The page changes nothing.

import { api } from "../api";
import { query } from "../route";
import { PlainText } from "./bytes-view";
import { spanLink, spanText } from "./key-list";
import { ItemHeading, ListAndItem, Progress, usePages } from "./parts";
import { usePolled } from "./polling";
import { say } from "./say";
import { PAGE_KEYS, readPermissions, readRoles } from "./store";

const POLL_MS = 5000;

type Kind = "user" | "role";

const linkTo = (kind: Kind, name: string) => `#/users?${new URLSearchParams({ [kind]: name })}`;

export function UsersPage() {
  const [user, role] = [query.value.get("user"), query.value.get("role")];
  const list = (
    <>
      <Names kind="user" />
      <Names kind="role" />
    </>
  );
  return (
    <ListAndItem title={say("users.users")} isOpen={user !== null || role !== null} list={list}>
      {user !== null && <UserCard key={user} name={user} />}
      {user === null && role !== null && (
        <div class="card keys-stack">
          <ItemHeading back="#/users" subject={role}>
            <PlainText text={say("users.role", { name: role })} />
          </ItemHeading>
          <Permissions role={role} />
        </div>
      )}
      <p class="card muted">
        {say(api.session.isRequired.value ? "users.on" : "users.off")} {say("users.about")}
      </p>
    </ListAndItem>
  );
}

function Names({ kind }: { kind: Kind }) {
  type Answer = { users?: string[]; roles?: string[] };
  const polled = usePolled(kind, (signal) => api.read<Answer>(`/v3/auth/${kind}/list`, {}, { signal }), POLL_MS);
  const isDenied = polled.error?.kind === "denied";
  const own = isDenied && kind === "user" ? [api.session.login.value?.user ?? ""] : [];
  const { items, bar } = usePages(polled.data?.[`${kind}s`] ?? own, PAGE_KEYS);
  return (
    <>
      <h2 tabIndex={-1}>{say(`users.${kind}s`)}</h2>
      {isDenied ? <p class="muted">{say("users.denied")}</p> : <Progress of={polled} />}
      {polled.data && items.length === 0 && <p class="muted">{say("users.none")}</p>}
      {bar}
      <ul class="keys-rows" aria-label={say(`users.${kind}s`)}>
        {items.map((name) => (
          <li key={name}>
            <a href={linkTo(kind, name)} aria-current={name === query.value.get(kind)}>
              <PlainText text={name} />
            </a>
          </li>
        ))}
      </ul>
    </>
  );
}

function UserCard({ name }: { name: string }) {
  const roles = usePolled(name, (signal) => readRoles(name, signal), POLL_MS);
  const { items, bar } = usePages(roles.data ?? [], 5);
  return (
    <div class="card keys-stack">
      <ItemHeading back="#/users">
        <PlainText text={say("users.user", { name })} />
      </ItemHeading>
      <Progress of={roles} />
      {roles.data?.length === 0 && <p class="muted">{say("users.noRoles")}</p>}
      {bar}
      {items.map((role) => (
        <div key={role}>
          <h3>
            <PlainText text={say("users.role", { name: role })} />
          </h3>
          <Permissions role={role} />
        </div>
      ))}
    </div>
  );
}

function Permissions({ role }: { role: string }) {
  const polled = usePolled(role, async (signal) => (role === "root" ? [] : readPermissions(role, signal)), POLL_MS);
  const { items, bar } = usePages(polled.data ?? [], PAGE_KEYS);
  return (
    <>
      <Progress of={polled} />
      {polled.data?.length === 0 && <p class="muted">{say(role === "root" ? "users.root" : "users.noRights")}</p>}
      {bar}
      <ul class="keys-rows" aria-label={say("users.rights")}>
        {items.map(({ type, span }) => (
          <li>
            <a href={spanLink(span)}>
              <bdi>{spanText(span)}</bdi>
              <small>{say(`users.${type}`)}</small>
            </a>
          </li>
        ))}
      </ul>
    </>
  );
}
