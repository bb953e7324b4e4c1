// SPDX-License-Identifier: MIT
// Draws the cluster with the lab's ring picture. It shows no messages, because members report only their counts.

import { Ring } from "../../pictures/ring";
import type { RingNode } from "../../pictures/ring-model";
import { count } from "../format";
import {
  type ClusterView,
  CONDITIONS,
  type Condition,
  currentReading,
  isVoter,
  type Member,
  rowOf,
} from "../model/view";
import { say } from "../say";
import { conditionText, isStranded, roleText } from "./parts";

const STATES: Partial<Record<Condition, RingNode["state"]>> = {
  ready: "up",
  down: "down",
  unstarted: "down",
  replaced: "down",
};
const DISKS: Partial<Record<Condition, RingNode["disk"]>> = { stalled: "stalled", emptied: "wiped" };

export function ClusterRing({ view }: { view: ClusterView }) {
  return (
    <div class="card cluster-ring">
      <Ring
        label={say("ring.label")}
        nodes={view.members.map((member, index) => nodeOf(member, index + 1, view))}
        cuts={cutsOf(view.members)}
        messages={[]}
        selectable={["node"]}
        onSelect={(target) => {
          if (target?.kind === "node") location.hash = `#/members?id=${view.members[target.id - 1]?.id}`;
        }}
      />
    </div>
  );
}

function nodeOf(member: Member, id: number, view: ClusterView): RingNode {
  const { name, condition, row } = member;
  const texts = { name, role: roleText(member, view), condition: conditionText(member) };
  const role = isVoter(member) ? "voter" : row.role === "removed" ? "outside" : "learner";
  const slot = currentReading(member)?.metrics.slot ?? Number(row.applied ?? 0);
  return {
    id,
    name,
    state: isStranded(member) ? "sick" : (STATES[condition] ?? "sick"),
    role: member === view.leader ? "leader" : role,
    disk: DISKS[condition],
    lines: [
      condition === "ready" && !isStranded(member) ? texts.role : texts.condition,
      ...(CONDITIONS[condition].runs ? [say("ring.slot", { slot: count(slot) })] : []),
    ],
    description: say("ring.node", texts),
  };
}

/** Returns the links that are cut: the sender runs, but the receiver reports that it does not hear the sender. */
function cutsOf(members: readonly Member[]) {
  return members.flatMap((receiver, to) =>
    members.flatMap((sender, from) => {
      const isUnheard = rowOf(currentReading(receiver)?.report, sender.id)?.state === "unreachable";
      return isUnheard && CONDITIONS[sender.condition].runs ? [{ from: from + 1, to: to + 1 }] : [];
    }),
  );
}
