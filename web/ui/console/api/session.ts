// SPDX-License-Identifier: MIT
// Tracks whether the cluster demands a login, and holds the token. The tab keeps the token over a reload, but never the
// password.

import { batch, computed, signal } from "@preact/signals";

export interface Login {
  user: string;
  token: string;
  /** After a login without a quorum, each member has a token of its own. This maps member ids to them. */
  tokens?: Readonly<Record<string, string>>;
}

export class Session {
  /** Whether the cluster demands a login; undefined until a member has answered. */
  readonly isRequired = signal<boolean>();
  readonly login = signal<Login>();
  readonly needsLogin = computed(() => this.isRequired.value === true && !this.login.value);
  /** The reason why the login form has replaced an open console. */
  readonly interruption = signal<"expired" | "enabled">();
  private slot = 0;
  private key = "";

  /**
   * Loads the login that this tab has stored for this cluster. The storage key names the cluster, because a tunnel's
   * address may lead to another cluster after a reload.
   */
  restore(cluster: string): void {
    this.key = `decree.login.${cluster}`;
    withTabStorage((storage) => {
      const { user, token, tokens } = JSON.parse(storage.getItem(this.key) ?? "{}");
      if (typeof user === "string" && typeof token === "string") this.login.value = { user, token, tokens };
    });
  }

  /**
   * Records whether the cluster demands a login, as reported by a member at this slot. The report with the highest slot
   * wins, because a member that is cut off may have missed a change of the setting.
   */
  noteRequirement(isRequired: boolean, slot: number): void {
    if (slot < this.slot) return;
    this.slot = slot;
    if (isRequired === this.isRequired.value) return;
    batch(() => {
      if (!isRequired) this.end();
      else if (this.isRequired.value === false) this.interruption.value = "enabled";
      this.isRequired.value = isRequired;
    });
  }

  /** Returns true if the present user may see what this user has left in the tab. Work without a login is everybody's. */
  owns(user: string | undefined): boolean {
    return user === undefined || !this.isRequired.value || user === this.login.value?.user;
  }

  begin(login: Login): void {
    withTabStorage((storage) => storage.setItem(this.key, JSON.stringify(login)));
    this.login.value = login;
  }

  end(reason?: "expired"): void {
    withTabStorage((storage) => storage.removeItem(this.key));
    this.interruption.value = reason;
    this.login.value = undefined;
  }
}

function withTabStorage(use: (storage: Storage) => void): void {
  try {
    use(sessionStorage);
  } catch {
    // Without storage, a login lasts as long as the page.
  }
}
