// SPDX-License-Identifier: MIT
// The tables of the views' texts.

import { words } from "../../shared/words";
import messages from "../../words/en/messages.json" with { type: "json" };
import story from "../../words/en/story.json" with { type: "json" };
import views from "../../words/en/views.json" with { type: "json" };

export const say = words("views", views);
export const sayOfMessage = words("messages", messages);
export const sayInStory = words("story", story);

/** Returns the first of these keys that the table of messages has. The keys are built from names in the C code. */
export function messageKey(...keys: string[]) {
  return keys.find((key): key is keyof typeof messages => Object.hasOwn(messages, key));
}
