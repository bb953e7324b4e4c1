// SPDX-License-Identifier: MIT
// A button for each tool that the scene allows.

import type { Offer } from "./offers";
import type { Player } from "./player";

/** Returns the offers that get a button. One that the scene allows only in the opposite state is switched off. */
export function allowed(player: Player, offers: readonly Offer[]): Offer[] {
  return offers.flatMap((offer) => {
    const { actions, opposite } = offer;
    if (actions.length > 0 && actions.every((action) => player.offers(action.do))) return offer;
    return opposite && player.offers(opposite.does) ? { ...offer, isOff: true } : [];
  });
}

export function OfferButtons({ player, offers }: { player: Player; offers: readonly Offer[] }) {
  return (
    <>
      {allowed(player, offers).map(({ key, label, help, actions, opposite, isOff }) => (
        <button
          key={key}
          type="button"
          title={help}
          data-opposite={opposite?.label}
          aria-disabled={isOff || undefined}
          onClick={({ detail: clicks }) => {
            // The second click of a double click would take the first one back.
            if (!isOff && !(opposite && clicks > 1)) player.act(...actions);
          }}
        >
          {label}
        </button>
      ))}
    </>
  );
}
