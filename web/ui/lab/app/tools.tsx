// SPDX-License-Identifier: MIT
// The tools of the selected node, link or message.

import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { lookClass, ValueIcon } from "../../pictures/signs";
import { Icon } from "../../shared/icon";
import type { NodeState } from "../run/events";
import { VALUE_BYTES_MAX } from "../run/limits";
import type { Moment } from "../run/recording";
import type { NodeId } from "../run/script";
import { nodeName } from "../views/format";
import { DRINKS } from "../views/looks";
import { MessageCard } from "../views/message-card";
import { allowed, OfferButtons } from "./offer-buttons";
import { linkOffers, mendAll, messageOffers, nodeOffers, takesRequests } from "./offers";
import type { Player } from "./player";
import { sayTool } from "./say";

type Props = { player: Player; now: Moment };

export function Tools({ player }: { player: Player }) {
  const section = useRef<HTMLElement>(null);
  const now = player.lastEvent.value;
  const selected = player.selected.value;
  useLayoutEffect(() => {
    const bench = section.current?.parentElement;
    if (!selected || !bench) return;
    bench.scrollTo(0, 0);
    bench.closest("#stage")?.scrollIntoView({ block: "nearest" });
  }, [selected]);
  if (!now) return null;
  return (
    <section ref={section} id="tools" class="tools" aria-label={sayTool("title")} tabIndex={-1}>
      <fieldset class="node-picker" aria-label={sayTool("nodes")}>
        {now.nodes.map(({ id }) => (
          <button
            key={id}
            type="button"
            aria-pressed={selected?.kind === "node" && selected.id === id}
            onClick={() => player.select({ kind: "node", id })}
          >
            {nodeName(id)}
          </button>
        ))}
      </fieldset>
      <Selection player={player} now={now} />
      <div class="tool-row">
        <OfferButtons player={player} offers={[mendAll(now)]} />
      </div>
    </section>
  );
}

function Selection({ player, now }: Props) {
  const selected = player.selected.value;
  const node = selected?.kind === "node" && now.nodes[selected.id - 1];
  const flight = selected?.kind === "message" && player.run.value?.flight(selected.id, now.at);
  if (node) return <NodeTools player={player} now={now} node={node} />;
  if (selected?.kind === "link") return <LinkTools player={player} now={now} a={selected.a} b={selected.b} />;
  if (!flight) return <p class="muted">{sayTool("nothing")}</p>;
  return (
    <Titled player={player} title={sayTool("message")}>
      <div class="tool-row">
        <OfferButtons player={player} offers={messageOffers(flight)} />
      </div>
      <MessageCard flight={flight} />
    </Titled>
  );
}

function Titled({ player, title, children }: { player: Player; title: string; children: ComponentChildren }) {
  return (
    <div class="tools-selection">
      <h2>{title}</h2>
      {children}
      <button
        type="button"
        class="tools-close with-icon"
        aria-label={sayTool("close")}
        onClick={() => player.select(undefined)}
      >
        <Icon name="close" />
      </button>
    </div>
  );
}

function NodeTools({ player, now, node }: Props & { node: NodeState }) {
  const offers = allowed(player, nodeOffers(node, now, player.script.value?.setup.protocol ?? "synod"));
  const mayPropose = player.offers("propose");
  const parts = { node: nodeName(node.id) };
  return (
    <Titled player={player} title={sayTool("node", parts)}>
      {mayPropose && <Propose player={player} node={node.id} isOff={!takesRequests(node)} />}
      <div class="tool-row">
        <OfferButtons player={player} offers={offers} />
      </div>
      {!(mayPropose && takesRequests(node)) && offers.every(({ isOff }) => isOff) && (
        <p class="muted">{sayTool("node.none", parts)}</p>
      )}
    </Titled>
  );
}

function LinkTools({ player, now, a, b }: Props & { a: NodeId; b: NodeId }) {
  const offers = allowed(player, linkOffers(a, b, now));
  return (
    <Titled player={player} title={sayTool("link", { a: nodeName(a), b: nodeName(b) })}>
      <div class="tool-row">
        <OfferButtons player={player} offers={offers} />
      </div>
      {offers.every(({ isOff }) => isOff) && <p class="muted">{sayTool("link.none")}</p>}
    </Titled>
  );
}

function Propose({ player, node, isOff }: { player: Player; node: NodeId; isOff: boolean }) {
  function propose(value: string) {
    if (isOff) return;
    const bytes = new TextEncoder().encode(value).length;
    if (bytes <= VALUE_BYTES_MAX) player.act({ do: "propose", node, value });
    else player.error.value = sayTool("propose.length", { bytes, max: VALUE_BYTES_MAX });
  }
  return (
    <>
      <div class="tool-row">
        <span aria-hidden="true">{sayTool("propose")}</span>
        {DRINKS.map((value, look) => (
          <button
            key={value}
            type="button"
            class={`tool-value ${lookClass(look)}`}
            aria-label={sayTool("propose.value", { value })}
            aria-disabled={isOff}
            onClick={() => propose(value)}
          >
            <ValueIcon look={look} />
            {value}
          </button>
        ))}
      </div>
      {!player.place.value && (
        <form
          class="tool-row"
          onSubmit={(event) => {
            event.preventDefault();
            propose(String(new FormData(event.currentTarget).get("value")));
          }}
        >
          <input
            name="value"
            required
            aria-label={sayTool("propose.own")}
            placeholder={sayTool("propose.own")}
            autocomplete="off"
            autocapitalize="off"
          />
          <button type="submit" aria-disabled={isOff}>
            {sayTool("propose")}
          </button>
        </form>
      )}
    </>
  );
}
