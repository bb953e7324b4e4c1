// SPDX-License-Identifier: MIT
// All text of the pages comes from the tables in words/. A text names its variable parts in braces: "{node} leads".

import { signal } from "@preact/signals";

export type Parts = Readonly<Record<string, string | number>>;
export type Table = Readonly<Record<string, string>>;

// The tables of the reader's language. It is a signal, so each component with a text is drawn again when the language
// changes.
const translation = signal<Readonly<Record<string, Table>>>({});

/** Sets the tables of the reader's language, by their names. Texts that they lack stay in English. */
export function setTranslation(tables: Readonly<Record<string, Table>>): void {
  translation.value = tables;
}

/** Returns the function that looks up the texts of words/en/NAME.json. */
export function words<English extends Table>(name: string, english: English) {
  return (key: keyof English & string, parts: Parts = {}): string =>
    (translation.value[name]?.[key] ?? english[key] ?? key).replace(/\{(\w+)\}/g, (whole, part: string) =>
      String(parts[part] ?? whole),
    );
}
