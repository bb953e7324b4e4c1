// SPDX-License-Identifier: MIT
// The frame around the pages: header, tabs and the cluster's health, or the login with what anybody may know.

import { useLayoutEffect, useRef } from "preact/hooks";
import { Header } from "../shared/header";
import { api } from "./api";
import { HealthBanner, LoneLoginNote, PublicBanner } from "./cluster/health-banner";
import { Findings } from "./insight/findings";
import { Outcomes } from "./keys/outcomes";
import { LoginForm } from "./login";
import { pages } from "./pages";
import { page } from "./route";
import { say } from "./say";
import "./shell.css";

export function Shell() {
  const { login, needsLogin, isRequired } = api.session;
  const current = pages.find(({ path }) => path === page.value) ?? pages[0];
  const title = say("title.page", { page: say(needsLogin.value || !current ? "login.title" : current.title) });
  const main = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    document.title = title;
  }, [title]);
  useLayoutEffect(() => (main.current ? catchFocus(main.current) : undefined), []);
  return (
    <>
      <Header title={say("title")}>
        {login.value && (
          <>
            <span class="console-user muted">{login.value.user}</span>
            <button type="button" class="console-logout" onClick={logOut}>
              {say("login.leave")}
            </button>
          </>
        )}
      </Header>
      {isRequired.value !== undefined && !needsLogin.value && (
        <nav class="console-tabs" aria-label={say("tabs")}>
          {pages.map(({ path, title }) => (
            <a key={path} href={`#/${path}`} aria-current={path === current?.path ? "page" : undefined}>
              {say(title)}
            </a>
          ))}
        </nav>
      )}
      <main class="console-main" ref={main} tabIndex={-1}>
        {needsLogin.value ? <PublicBanner /> : <HealthBanner />}
        {needsLogin.value ? <LoginForm /> : <LoneLoginNote />}
        {needsLogin.value ? <Findings /> : <Outcomes />}
        {isRequired.value !== undefined && !needsLogin.value && current && <current.View />}
      </main>
    </>
  );
}

/** Also drops the query from the page's address, because it may name a key. */
function logOut(): void {
  api.session.end();
  location.replace(`#/${page.value}`);
}

/**
 * Moves the focus to the card's heading, or to the page, when an update removes the focused element. Returns the
 * function that stops this.
 */
function catchFocus(main: HTMLElement): () => void {
  let focused = document.activeElement;
  let heading: HTMLElement | null | undefined;
  const remember = () => {
    focused = document.activeElement;
    heading = focused?.closest(".card")?.querySelector<HTMLElement>("h2[tabindex]");
  };
  const observer = new MutationObserver(() => {
    if (!focused?.isConnected && document.activeElement === document.body)
      (heading?.isConnected ? heading : main).focus({ preventScroll: true });
  });
  document.addEventListener("focusin", remember);
  observer.observe(main, { childList: true, subtree: true });
  return () => {
    document.removeEventListener("focusin", remember);
    observer.disconnect();
  };
}
