// SPDX-License-Identifier: MIT
// The header, and the page that the address names.

import { useLayoutEffect, useRef } from "preact/hooks";
import { CopyButton } from "../../shared/copy-button";
import { Header } from "../../shared/header";
import { Home } from "./home";
import { isLocalHost } from "./link";
import type { Player } from "./player";
import type { Page, Router } from "./router";
import { say } from "./say";
import { SimForm } from "./sim-form";
import { Workspace } from "./workspace";

export function App({ player, router }: { player: Player; router: Router }) {
  const page = router.page.value;
  const main = useRef<HTMLElement>(null);
  const firstPage = useRef(page);
  const title = titleOf(page, player);
  useLayoutEffect(() => {
    document.title = title ? say("name.page", { title }) : say("name");
  });
  useLayoutEffect(() => {
    if (page === firstPage.current) return;
    scrollTo(0, 0);
    main.current?.focus({ preventScroll: true });
  }, [page]);

  return (
    <>
      <Header title={say("name")}>
        {page.name === "lab" && (
          <>
            <a class="home-link" href="#/">
              {say("home")}
            </a>
            <CopyButton
              text={() => router.url()}
              label={say("share")}
              warning={isLocalHost(location.hostname) ? say("share.local", { host: location.hostname }) : undefined}
            />
          </>
        )}
      </Header>
      <main ref={main} tabIndex={-1} class={page.name === "lab" ? "workspace" : "home"} aria-label={title}>
        {page.name === "home" && <Home />}
        {page.name === "lab" && <Workspace player={player} />}
        {page.name === "loading" && (
          <p class="loading muted" role="status">
            {say("loading")}
          </p>
        )}
        {page.name === "failure" && <Failure reason={page.reason} />}
      </main>
    </>
  );
}

function titleOf(page: Page, player: Player): string | undefined {
  if (page.name === "failure") return say("failure");
  if (page.name !== "lab") return undefined;
  return (
    player.place.value?.exercise.title() ??
    say(player.run.value?.script.setup.protocol === "sim" ? "sim" : "playground")
  );
}

function Failure({ reason }: { reason: string }) {
  const fields = new URLSearchParams(location.hash.slice(1));
  const [options, mutant] = [fields.get("sim"), fields.get("mutant") ?? undefined];
  return (
    <div class="card failure">
      <h1>{say("failure")}</h1>
      <p role="alert">{reason}</p>
      {options === null ? <p class="muted">{say("failure.advice")}</p> : <SimForm options={options} mutant={mutant} />}
      <a class="call" href="#/">
        {say("home")}
      </a>
    </div>
  );
}
