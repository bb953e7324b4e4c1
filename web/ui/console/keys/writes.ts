// SPDX-License-Identifier: MIT
// The writes that are under way, and their outcomes. They outlive their forms, so each outcome reaches its user.

import { computed, signal } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";
import { api, asApiError } from "../api";
import type { Bytes } from "./bytes";
import { refreshViews } from "./polling";
import type { Conflict } from "./store";

export interface Target {
  kind: "save" | "delete" | "grant" | "revoke";
  /** The key or the lease, and the link to the place of its form. */
  name: Bytes;
  link: string;
}

/** A write that is neither busy nor has a problem or a conflict has taken effect. */
export interface Write extends Target {
  form: string;
  user: string | undefined;
  isBusy?: boolean;
  problem?: string;
  conflict?: Conflict;
}

const writes = signal<readonly Write[]>([]);
const openForms = signal<readonly string[]>([]);
const ownWrites = computed(() => writes.value.filter(({ user }) => api.session.owns(user)));

const isDone = ({ isBusy, problem, conflict }: Write) => !isBusy && !problem && !conflict;

/** The user's writes that no form shows. */
export const unattendedWrites = computed(() =>
  ownWrites.value.filter((write) => isDone(write) || !openForms.value.includes(write.form)),
);

export const isWriting = () => writes.value.some(({ isBusy }) => isBusy);

export function forgetWrite(old: Write | undefined, successor?: Write): void {
  writes.value = [...writes.value.filter((write) => write !== old), ...(successor ? [successor] : [])];
}

/** Gives a form its last write, and runs one at a time. A form that is opened again has the same name, `form`. */
export function useWrite(form: string) {
  useLayoutEffect(() => {
    openForms.value = [...openForms.value, form];
    return () => {
      openForms.value = openForms.value.toSpliced(openForms.value.indexOf(form), 1);
    };
  }, [form]);
  const findLast = () => ownWrites.value.find((write) => write.form === form && !isDone(write));

  /** Calls `onDone` if the write takes effect, even if the form has been left by then. */
  async function write(target: Target, call: () => Promise<Conflict | undefined>, onDone?: () => void) {
    if (findLast()?.isBusy) return;
    const plain: Write = { ...target, form, user: api.session.login.value?.user };
    const before = findLast();
    const busy = { ...plain, isBusy: true, conflict: before?.name === target.name ? before.conflict : undefined };
    forgetWrite(before, busy);
    const ended: Write = await call().then(
      (conflict) => ({ ...plain, conflict }),
      (error) => ({ ...plain, conflict: busy.conflict, problem: asApiError(error).message }),
    );
    forgetWrite(busy, isDone(ended) && openForms.value.includes(form) ? undefined : ended);
    if (isDone(ended)) onDone?.();
    refreshViews();
  }

  /** Closes the form, unless its write is under way: that cannot be taken back. */
  function cancel(close: () => void) {
    if (findLast()?.isBusy) return;
    forgetWrite(findLast());
    close();
  }

  const last = findLast();
  return { last, isBusy: last?.isBusy ?? false, problem: last?.problem, write, cancel };
}
