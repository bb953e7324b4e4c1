// SPDX-License-Identifier: MIT
// A watch on streams that break at the worst places.

import { ApiError } from "../../console/api/errors";
import { Watch, type WatchResponse } from "../../console/keys/watch";
import { expect, test } from "../fixtures";

test("a watch resumes before its first change, inside a revision, and after a compaction", async () => {
  const events = (...keys: string[]) => keys.map((key) => ({ kv: { key, mod_revision: key.slice(1) } }));
  const streams: Partial<WatchResponse>[][] = [
    [],
    [{ events: events("a5", "a6", "b6"), fragment: true }],
    [{ events: events("a6"), fragment: true }, { events: events("b6", "c6", "a7") }],
    [{ compact_revision: "20" }],
    [{ events: events("a20") }, { cancel_reason: "permission denied" }],
  ];
  const seen: string[] = [];
  async function* stream<Result>(_path: string, body: { create_request?: { start_revision: string } }) {
    seen.push(`from ${body.create_request?.start_revision}`);
    yield* [{ created: true, header: { revision: "4" } }, ...(streams.shift() ?? [])] as Result[];
    throw new ApiError("unavailable");
  }
  const watch = new Watch({ stream }, {}, 0n, {
    onChanges: (changes) => seen.push(...changes.map(({ key }) => key)),
    onCompacted: (revision) => seen.push(`gap to ${revision}`),
    onState: (error) => error?.kind === "denied" && seen.push("denied"),
  });
  await watch.run(new AbortController().signal);
  expect(seen.join()).toBe("from 0,from 5,a5,a6,b6,from 6,c6,a7,from 8,gap to 20,from 20,a20,denied");
});
