// SPDX-License-Identifier: MIT
// The form that takes the place of the console while the cluster demands a login.

import { useSignal } from "@preact/signals";
import { useLayoutEffect, useRef } from "preact/hooks";
import { api, asApiError } from "./api";
import { say } from "./say";

export function LoginForm() {
  const failure = useSignal("");
  const isBusy = useSignal(false);
  const user = useRef<HTMLInputElement>(null);
  const password = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => user.current?.focus(), []);

  async function submit(event: Event) {
    event.preventDefault();
    if (isBusy.value) return;
    isBusy.value = true;
    failure.value = "";
    try {
      await api.logIn(user.current?.value ?? "", password.current?.value ?? "");
    } catch (error) {
      failure.value = explain(error);
      password.current?.focus();
      password.current?.select();
    }
    isBusy.value = false;
  }

  return (
    <form class="card login" onSubmit={submit}>
      <h1>{say("login.title")}</h1>
      <p id="login-reason">{say(`login.${api.session.interruption.value ?? "required"}`)}</p>
      <label>
        {say("login.user")}
        <input
          ref={user}
          name="username"
          autocomplete="username"
          autocapitalize="off"
          spellcheck={false}
          aria-describedby="login-reason"
          required
        />
      </label>
      <label>
        {say("login.password")}
        <input ref={password} name="password" type="password" autocomplete="current-password" />
      </label>
      {failure.value && (
        <p role="alert" class="tone-bad toned">
          {failure.value}
        </p>
      )}
      <button type="submit" class="primary" aria-disabled={isBusy.value}>
        {say(isBusy.value ? "login.busy" : "login.title")}
      </button>
      {!isSecureContext && <p class="tone-warn toned">{say("login.plain")}</p>}
      <p class="muted">{say("login.kept")}</p>
    </form>
  );
}

function explain(error: unknown): string {
  const { kind, reason, message } = asApiError(error);
  if (kind === "unknown") return say("login.noQuorum");
  if (reason.includes("CommonName of client")) return say("login.certificate");
  return reason.includes("invalid user ID or password") ? say("login.wrong") : message;
}
