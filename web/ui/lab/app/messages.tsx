// SPDX-License-Identifier: MIT
// The list of the messages under way, with the two commonest tools of each. A click on a message's name selects it.

import type { Flight } from "../run/recording";
import type { Action } from "../run/script";
import { nodeName } from "../views/format";
import { messageLabel, messageName } from "../views/message-text";
import { allowed, OfferButtons } from "./offer-buttons";
import { messageOffers } from "./offers";
import type { Player } from "./player";
import { sayTool } from "./say";

const ROWS_MAX = 60;

export function Messages({ player }: { player: Player }) {
  const flights =
    player.lastEvent.value?.flights.filter(({ kind }) => kind !== "routine" || player.showRoutine.value) ?? [];
  const held = flights.filter(({ due }) => due === null).map(({ id }): Action => ({ do: "deliver", message: id }));
  return (
    <section id="messages" class="under-way" aria-label={sayTool("messages")} tabIndex={-1}>
      <div class="under-way-head">
        <h2>{sayTool("messages")}</h2>
        <OfferButtons player={player} offers={[{ key: "all", label: sayTool("deliver.all"), actions: held }]} />
      </div>
      {flights.length === 0 && <p class="muted">{sayTool("messages.none")}</p>}
      <ul>
        {flights.slice(0, ROWS_MAX).map((flight) => (
          <Row key={flight.id} player={player} flight={flight} />
        ))}
      </ul>
      {flights.length > ROWS_MAX && (
        <p class="muted">{sayTool("messages.more", { count: flights.length - ROWS_MAX })}</p>
      )}
    </section>
  );
}

function Row({ player, flight }: { player: Player; flight: Flight }) {
  const selected = player.selected.value;
  const route = { from: nodeName(flight.from), to: nodeName(flight.to) };
  return (
    <li data-flight={flight.id} data-kind={flight.kind}>
      <fieldset aria-label={messageName(flight)}>
        <button
          type="button"
          class="under-way-name"
          aria-current={selected?.kind === "message" && selected.id === flight.id}
          onClick={() => player.select({ kind: "message", id: flight.id })}
        >
          <strong>{messageLabel(flight)}</strong>{" "}
          <span>{sayTool(flight.due === null ? "messages.held" : "messages.route", route)}</span>
        </button>
        <OfferButtons player={player} offers={allowed(player, messageOffers(flight)).slice(0, 2)} />
      </fieldset>
    </li>
  );
}
