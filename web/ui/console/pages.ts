// SPDX-License-Identifier: MIT
// The console's pages, in the order of their tabs. Each page has one h1.

import type { ComponentType } from "preact";
import { ClusterPage } from "./cluster/cluster-page";
import { MembersPage } from "./cluster/members-page";
import { EventsPage } from "./insight/events-page";
import { LoadPage } from "./insight/load-page";
import { KeysPage } from "./keys/keys-page";
import { LeasesPage } from "./keys/leases-page";
import { RegistersPage } from "./keys/registers-page";
import { SpacePage } from "./keys/space-page";
import { UsersPage } from "./keys/users-page";
import type { Word } from "./say";

export const pages: readonly { path: string; title: Word; View: ComponentType }[] = [
  { path: "", title: "tab.cluster", View: ClusterPage },
  { path: "members", title: "tab.members", View: MembersPage },
  { path: "load", title: "tab.load", View: LoadPage },
  { path: "events", title: "tab.events", View: EventsPage },
  { path: "keys", title: "tab.keys", View: KeysPage },
  { path: "space", title: "tab.space", View: SpacePage },
  { path: "leases", title: "tab.leases", View: LeasesPage },
  { path: "registers", title: "tab.registers", View: RegistersPage },
  { path: "users", title: "tab.users", View: UsersPage },
];
