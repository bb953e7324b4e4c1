// SPDX-License-Identifier: MIT
// The header of both pages: the name, the page's own controls, and the switches for language and theme.

import type { ComponentChildren } from "preact";
import english from "../words/en/shared.json" with { type: "json" };
import { Icon } from "./icon";
import { chosenLanguage, isDark, language, languages, missingLanguage, switchTheme } from "./preferences";
import { words } from "./words";

const say = words("shared", english);

/** The header of a page. Its title links to the page's home. */
export function Header({ title, children }: { title: string; children?: ComponentChildren }) {
  const theme = say(isDark.value ? "theme.light" : "theme.dark");
  return (
    <header class="page-header">
      <a class="page-name" href="#/">
        <Icon name="logo" />
        {title}
      </a>
      <div class="page-controls">{children}</div>
      {languages.length > 1 && <LanguageSwitch />}
      <button type="button" class="with-icon" aria-label={theme} title={theme} onClick={switchTheme}>
        <Icon name={isDark.value ? "sun" : "moon"} />
      </button>
      {missingLanguage.value && (
        <p role="alert">{say("language.missing", { language: ownName(missingLanguage.value) })}</p>
      )}
    </header>
  );
}

function LanguageSwitch() {
  return (
    <select
      aria-label={say("language")}
      value={language.value}
      onChange={(event) => {
        chosenLanguage.value = event.currentTarget.value;
      }}
    >
      {languages.map((tag) => (
        <option key={tag} value={tag} lang={tag}>
          {ownName(tag)}
        </option>
      ))}
    </select>
  );
}

function ownName(tag: string): string {
  return new Intl.DisplayNames(tag, { type: "language" }).of(tag) ?? tag;
}
