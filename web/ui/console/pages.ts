// SPDX-License-Identifier: MIT
// The console's pages, in the order of their tabs. Each page has one h1.

import type { ComponentType } from "preact";
import { ClusterPage } from "./cluster/cluster-page";
import { MembersPage } from "./cluster/members-page";
import { KeysPage } from "./keys/keys-page";
import { LeasesPage } from "./keys/leases-page";
import type { Word } from "./say";

export const pages: readonly { path: string; title: Word; View: ComponentType }[] = [
  { path: "", title: "tab.cluster", View: ClusterPage },
  { path: "members", title: "tab.members", View: MembersPage },
  { path: "keys", title: "tab.keys", View: KeysPage },
  { path: "leases", title: "tab.leases", View: LeasesPage },
];
