// SPDX-License-Identifier: MIT
// The state of each role at each node.

import type { ComponentChildren } from "preact";
import type { NodeState } from "../run/events";
import type { Moment } from "../run/recording";
import { nodeName, type Protocol, valueText } from "./format";
import { hasLog } from "./log-model";
import { conditions, isLeader, isProposing, proposerText } from "./node-text";
import { say } from "./say";
import "./roles.css";

interface RolesProps {
  moment: Moment;
  protocol: Protocol;
}

const Nothing = () => (
  <span class="muted" role="img" aria-label={say("none")}>
    –
  </span>
);

function VoteChip({ vote }: { vote: NodeState["acceptor"]["votes"][number] | undefined }) {
  if (!vote) return <Nothing />;
  return (
    <span class={vote.decided ? "vote-chip is-decided" : "vote-chip"} title={valueText(vote)}>
      <bdi>{valueText(vote, 32)}</bdi>{" "}
      <small>
        {vote.decided && (
          <span role="img" aria-label={say("roles.decided")}>
            ✓{" "}
          </span>
        )}
        {vote.ballot}
      </small>
    </span>
  );
}

function Proposer({ node, moment }: { node: NodeState; moment: Moment }) {
  const { phase, ballot, value } = node.proposer;
  const text = proposerText(node, moment.members);
  const notes = conditions(node);
  if (node.process === "up" && node.member === "voter" && node.replica?.reachesQuorum === false)
    notes.push(say("node.noQuorum"));
  const isAsking = isProposing(node) && !isLeader(node);
  return (
    <>
      {isAsking && (
        <b class={`kind-${phase}`}>
          {ballot} {value ? valueText({ value }, 10) : ""}
        </b>
      )}
      {text && <div class={isLeader(node) ? "roles-leader" : undefined}>{text}</div>}
      {notes.length > 0 && <div class="roles-condition">{notes.join(", ")}</div>}
      {!text && !notes.length && <Nothing />}
    </>
  );
}

interface Column {
  head: string;
  role?: string;
  cell(node: NodeState): ComponentChildren;
}

function NodeTable({ nodes, columns }: { nodes: Moment["nodes"]; columns: Column[] }) {
  return (
    <table aria-label={say("roles")}>
      <thead>
        <tr>
          <th scope="col">
            <span class="unseen">{say("roles.node")}</span>
          </th>
          {columns.map(({ head, role }) => (
            <th scope="col" key={head}>
              {role && <b>{role} </b>}
              {head}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {nodes.map((node) => (
          <tr key={node.id}>
            <th scope="row">{nodeName(node.id)}</th>
            {columns.map(({ head, cell }) => (
              <td key={head}>{cell(node)}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function replicaCell({ replica, process }: NodeState) {
  return replica && process !== "down" ? `${replica.slotIn} / ${replica.slotOut}` : <Nothing />;
}

export function Roles({ moment, protocol }: RolesProps) {
  const { nodes } = moment;
  const columns: Column[] = [
    {
      role: say("roles.proposer"),
      head: say("roles.ballot"),
      cell: (node) => <Proposer node={node} moment={moment} />,
    },
    { role: say("roles.acceptor"), head: say("roles.promised"), cell: (node) => node.acceptor.promised || <Nothing /> },
  ];
  if (!hasLog(moment, protocol))
    columns.push({ head: say("roles.vote"), cell: (node) => <VoteChip vote={node.acceptor.votes.at(-1)} /> });
  if (nodes.some((node) => node.replica))
    columns.push({ role: say("roles.replica"), head: say("roles.slotInOut"), cell: replicaCell });
  return (
    <div class="roles-view">
      <NodeTable nodes={nodes} columns={columns} />
    </div>
  );
}
