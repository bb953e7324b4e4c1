// SPDX-License-Identifier: MIT
// Recognises the objects of Kubernetes, which stores them in three ways:
//
//   k8s\0 and a message    1: {1: apiVersion, 2: kind}, 2: the object, whose field 1 is its metadata
//   JSON                   for custom resources
//   k8s:enc:PROVIDER:...   encrypted, so that only the key tells what it is

import { type Bytes, fromText, toEscaped, toPlain } from "./bytes";
import { bytesAt, readFields } from "./protobuf";

const MAGIC = "k8s\0";
const DEPTH_MAX = 12;
const LINES_MAX = 20_000;

export interface Resource {
  kind: Bytes;
  /** The object's name, with its namespace if it has one: default/web. */
  name: Bytes;
  apiVersion?: Bytes;
  /** The provider that has encrypted it. */
  cipher?: Bytes;
}

const joined = (...names: Bytes[]) => names.filter(Boolean).join("/");
export const hasEnvelope = (value: Bytes) => value.startsWith(MAGIC) && bytesAt(value.slice(4), 1, 2) !== "";

export function resourceOf(key: Bytes, value: Bytes): Resource | undefined {
  if (hasEnvelope(value)) {
    const [type, metadata] = [bytesAt(value.slice(4), 1), bytesAt(value.slice(4), 2, 1)];
    const name = joined(bytesAt(metadata, 3), bytesAt(metadata, 1));
    return { kind: bytesAt(type, 2), apiVersion: bytesAt(type, 1), name };
  }
  const cipher = /^k8s:enc:(\w{1,32}):v\d:/.exec(value)?.[1];
  if (cipher) {
    // The key is /registry/RESOURCE/[NAMESPACE/]NAME. A group such as example.com may come before the resource.
    const parts = key.replace(/^(.*?\/registry|\/[^/]*)\//s, "").split("/");
    const [kind = "", ...names] = parts[0]?.includes(".") ? parts.slice(1) : parts;
    return { kind, name: joined(...names), cipher };
  }
  return /^\s*\{/.test(value) && value.includes('"apiVersion"') ? resourceInJson(value) : undefined;
}

function resourceInJson(value: Bytes): Resource | undefined {
  try {
    const { kind, apiVersion, metadata } = JSON.parse(
      new TextDecoder().decode(Uint8Array.from(value, (byte) => byte.charCodeAt(0))),
    );
    const { name, namespace = "" } = metadata;
    if (![kind, apiVersion, name, namespace].every((text) => typeof text === "string")) return undefined;
    return { kind: fromText(kind), apiVersion: fromText(apiVersion), name: fromText(joined(namespace, name)) };
  } catch {
    return undefined;
  }
}

/** Names for the fields of a message. */
type Schema = Readonly<Record<number, string | readonly [string, Schema | "time" | "pair"]>>;

const METADATA: Schema = {
  1: "name",
  2: "generateName",
  3: "namespace",
  5: "uid",
  7: "generation",
  8: ["creationTimestamp", "time"],
  9: ["deletionTimestamp", "time"],
  11: ["label", "pair"],
  12: ["annotation", "pair"],
  13: ["ownerReference", { 1: "kind", 3: "name", 4: "uid", 5: "apiVersion" }],
  14: "finalizer",
  17: ["managedFields", { 1: "manager", 2: "operation", 3: "apiVersion", 4: ["time", "time"] }],
};
const LEASE: Schema = {
  1: "holderIdentity",
  2: "leaseDurationSeconds",
  3: ["acquireTime", "time"],
  4: ["renewTime", "time"],
  5: "leaseTransitions",
};
const KINDS = new Map<string, Schema>([
  ["ConfigMap", { 2: ["data", "pair"], 3: ["binaryData", "pair"] }],
  ["Secret", { 2: ["data", "pair"], 3: "type" }],
  ["Lease", { 2: ["spec", LEASE] }],
  ...["Pod", "Node", "Service", "Namespace", "Deployment", "ReplicaSet", "StatefulSet", "DaemonSet", "Job"].map(
    (kind): [string, Schema] => [kind, { 2: "spec", 3: "status" }],
  ),
]);

function timeOf(message: Bytes): Bytes | undefined {
  const seconds = readFields(message)?.find(({ number }) => number === 1)?.value;
  return typeof seconds === "bigint" ? new Date(Number(seconds) * 1000).toJSON()?.replace(".000", "") : undefined;
}

const quoted = (bytes: Bytes) => `"${fromText(toEscaped(bytes))}"`;

/**
 * Decodes a Kubernetes object in protobuf into text, with a line for each field that is not empty. Unknown fields are
 * named by their numbers.
 */
export function outline(value: Bytes): Bytes {
  const kind = bytesAt(value.slice(4), 1, 2);
  const lines = [`apiVersion: ${quoted(bytesAt(value.slice(4), 1, 1))}`, `kind: ${quoted(kind)}`];
  function write(message: Bytes, schema: Schema, depth: number): void {
    for (const { number, value } of readFields(message) ?? []) {
      if (lines.length >= LINES_MAX) return;
      if (value === "") continue;
      const known = schema[number] ?? String(number);
      const [name, inner] = typeof known === "string" ? [known, undefined] : known;
      const add = (text: Bytes) => lines.push(`${"  ".repeat(depth)}${name}:${text && ` ${text}`}`);
      if (typeof value === "bigint") add(String(value));
      else if (inner === "time") add(timeOf(value) ?? quoted(value));
      else if (inner === "pair") add(`${quoted(bytesAt(value, 1))} = ${quoted(bytesAt(value, 2))}`);
      else if (depth < DEPTH_MAX && (inner || !isText(value)) && readFields(value)) {
        add("");
        write(value, inner ?? {}, depth + 1);
      } else add(quoted(value));
    }
  }
  const object = bytesAt(value.slice(4), 2);
  if (readFields(object)) write(object, { 1: ["metadata", METADATA], ...KINDS.get(kind) }, 0);
  else lines.push(`raw: ${quoted(object)}`);
  return [...lines, ...(lines.length >= LINES_MAX ? ["..."] : [])].join("\n");
}

/**
 * Guesses whether a field is a text, and not a nested message. Most messages begin with the byte \n, and few texts do.
 */
const isText = (bytes: Bytes) => bytes[0] !== "\n" && toPlain(bytes) !== undefined;
