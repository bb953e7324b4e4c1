// SPDX-License-Identifier: MIT
// The line below the ring, which says in words what its loops mean.

import { lookClass, ValueIcon } from "../../pictures/signs";
import type { Members } from "../run/events";
import { inInstance, nodeNames, type Protocol, voteText } from "./format";
import type { Looks } from "./looks";
import type { Quorums } from "./quorums";
import { say } from "./say";

interface Props {
  quorums: Quorums;
  members: Members;
  protocol: Protocol;
  looks: Looks;
}

export function QuorumKey({ quorums: { tallies, promises, shared }, members, protocol, looks }: Props) {
  return (
    <p class="quorum-key">
      {tallies.map(({ vote, nodes, isChosen }) => {
        const open = nodes.length < members.voteQuorum ? "quorum.votes" : "quorum.unsynced";
        const text = say(isChosen ? "quorum.chosen" : open, {
          vote: voteText(vote, 12),
          nodes: nodeNames(nodes),
          count: nodes.length,
          quorum: members.voteQuorum,
        });
        return (
          <span key={vote.ballot} class={`${lookClass(looks(vote))}${isChosen ? " is-quorum" : ""}`}>
            <ValueIcon look={looks(vote)} />
            {inInstance(text, vote, protocol)}{" "}
          </span>
        );
      })}
      {promises && (
        <span class={promises.nodes.length < members.prepareQuorum ? "of-promises" : "of-promises is-quorum"}>
          {say("quorum.promises", {
            ballot: promises.ballot,
            count: promises.nodes.length,
            quorum: members.prepareQuorum,
          })}{" "}
        </span>
      )}
      {shared.length > 0 && <span class="of-both">{say("quorum.shared", { nodes: nodeNames(shared) })}</span>}
    </p>
  );
}
