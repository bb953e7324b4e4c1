// SPDX-License-Identifier: MIT
// The reader's theme and language. The browser's preferences hold until the reader chooses.

import { signal } from "@preact/signals";
import { stored } from "./stored";
import { setTranslation } from "./words";

/**
 * The languages, which the build takes from the folder names in words/. It joins the tables of each into
 * words.LANG.json.
 */
declare const LANGUAGES: readonly string[];

export const languages = [...new Set(["en", ...LANGUAGES])];
export const language = signal("en");
export const missingLanguage = signal<string>();
export const chosenLanguage = stored("language");
export const isDark = signal(false);

const chosenTheme = stored("theme");
const systemIsDark = matchMedia("(prefers-color-scheme: dark)");

/**
 * Switches between light and dark. If the new theme is that of the system, the stored choice is deleted, so the page
 * follows the system again.
 */
export function switchTheme(): void {
  const other = isDark.value ? "light" : "dark";
  chosenTheme.value = isDark.value === systemIsDark.matches ? other : "";
}

function applyTheme(): void {
  document.documentElement.dataset.theme = chosenTheme.value;
  isDark.value = chosenTheme.value ? chosenTheme.value === "dark" : systemIsDark.matches;
}

function wantedLanguage(): string {
  const wishes = [chosenLanguage.value, ...navigator.languages].flatMap((tag) => {
    const base = tag.replace(/-.*/, "");
    return [tag, base, ...languages.filter((other) => other.startsWith(`${base}-`))];
  });
  return wishes.find((tag) => languages.includes(tag)) ?? "en";
}

async function applyLanguage(): Promise<void> {
  const tag = wantedLanguage();
  missingLanguage.value = undefined;
  try {
    const tables = tag === "en" ? {} : await (await fetch(`words.${tag}.json`)).json();
    if (tag !== wantedLanguage()) return;
    setTranslation(tables);
    language.value = document.documentElement.lang = tag;
  } catch {
    missingLanguage.value = tag;
  }
}

systemIsDark.addEventListener("change", applyTheme);
chosenTheme.subscribe(applyTheme);
chosenLanguage.subscribe(applyLanguage);
