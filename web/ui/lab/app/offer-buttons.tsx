// SPDX-License-Identifier: MIT
// A button for each tool that the scene allows.

import type { Offer } from "./offers";
import type { Player } from "./player";

export function allowed(player: Player, offers: readonly Offer[]): Offer[] {
  return offers.filter(({ actions }) => actions.length > 0 && actions.every((action) => player.offers(action.do)));
}

export function OfferButtons({ player, offers }: { player: Player; offers: readonly Offer[] }) {
  return (
    <>
      {allowed(player, offers).map(({ key, label, help, actions }) => (
        <button key={key} type="button" title={help} onClick={() => player.act(...actions)}>
          {label}
        </button>
      ))}
    </>
  );
}
