// SPDX-License-Identifier: MIT
// The state of each role at each node, and the nodes' last slots side by side.

import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import { useSize } from "../../pictures/measure";
import { clamp } from "../../pictures/plane";
import type { Instance, NodeState } from "../run/events";
import type { Moment } from "../run/recording";
import { instanceText, isSameInstance, nodeName, type Protocol, valueText } from "./format";
import { conditions, isLeader, isProposing, proposerText } from "./node-text";
import { say } from "./say";
import "./roles.css";

const SLOT_WIDTH = 84;
/** The slots stand beside the roles if three of them fit, else below. */
const ROLES_WIDTH = 290;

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

function NodeTable({
  label,
  nodes,
  columns,
  isEven,
}: {
  label: string;
  nodes: Moment["nodes"];
  columns: Column[];
  isEven?: boolean;
}) {
  return (
    <table aria-label={label} class={isEven ? "is-even" : undefined}>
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

function lastInstances(nodes: Moment["nodes"], count: number): Instance[] {
  return nodes
    .flatMap((node) => node.acceptor.votes)
    .filter((vote, index, votes) => votes.findIndex((other) => isSameInstance(vote, other)) === index)
    .sort((a, b) => a.slot - b.slot || (a.key ?? "").localeCompare(b.key ?? ""))
    .slice(-count);
}

function Tables({ moment, protocol, width }: RolesProps & { width: number }) {
  const { nodes } = moment;
  const columns: Column[] = [
    {
      role: say("roles.proposer"),
      head: say("roles.ballot"),
      cell: (node) => <Proposer node={node} moment={moment} />,
    },
    { role: say("roles.acceptor"), head: say("roles.promised"), cell: (node) => node.acceptor.promised || <Nothing /> },
  ];
  if (protocol === "synod")
    columns.push({ head: say("roles.accepted"), cell: (node) => <VoteChip vote={node.acceptor.votes[0]} /> });
  const replica = nodes.some((node) => node.replica)
    ? [{ role: say("roles.replica"), head: say("roles.slotInOut"), cell: replicaCell }]
    : [];
  const isBeside = protocol !== "synod" && width >= ROLES_WIDTH + 3 * SLOT_WIDTH;
  const slots = lastInstances(nodes, clamp(Math.floor((width - (isBeside ? ROLES_WIDTH : 30)) / SLOT_WIDTH), 2, 6)).map(
    (instance): Column => ({
      head: instanceText(instance, protocol),
      cell: (node) => <VoteChip vote={node.acceptor.votes.find((vote) => isSameInstance(vote, instance))} />,
    }),
  );
  return (
    <>
      <NodeTable label={say("roles")} nodes={nodes} columns={[...columns, ...(isBeside ? slots : []), ...replica]} />
      {protocol !== "synod" && !isBeside && slots.length > 0 && (
        <NodeTable label={say("roles.slots")} nodes={nodes} columns={slots} isEven />
      )}
      {slots.length > 0 && <p class="muted">{say("roles.key")}</p>}
    </>
  );
}

export function Roles({ moment, protocol }: RolesProps) {
  const [box, { width }] = useSize();
  const tables = useMemo(
    () => <Tables moment={moment} protocol={protocol} width={width} />,
    [moment.nodes, moment.members, protocol, width],
  );
  return (
    <div ref={box} class="roles-view">
      {tables}
    </div>
  );
}
