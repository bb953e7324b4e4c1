// SPDX-License-Identifier: MIT
// Reads the wire format of Protocol Buffers without a schema.

import type { Bytes } from "./bytes";

export interface Field {
  number: number;
  /** The field's value. Bytes may be a text or a nested message; the wire format does not tell which. */
  value: bigint | Bytes;
}

/** Returns the fields of a message, or undefined unless all bytes are well-formed fields. */
export function readFields(bytes: Bytes): Field[] | undefined {
  let at = 0;
  function varint(): bigint | undefined {
    let value = 0n;
    for (let shift = 0n; shift < 70n && at < bytes.length; shift += 7n) {
      const byte = bytes.charCodeAt(at++);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asIntN(64, value);
    }
    return undefined;
  }
  function take(size?: bigint): Bytes | undefined {
    if (size === undefined || size < 0n || size > bytes.length - at) return undefined;
    at += Number(size);
    return bytes.slice(at - Number(size), at);
  }
  const fixed = (size: bigint) =>
    take(size)
      ?.split("")
      .reduceRight((sum, byte) => (sum << 8n) | BigInt(byte.charCodeAt(0)), 0n);
  const readers = [varint, () => fixed(8n), () => take(varint()), undefined, undefined, () => fixed(4n)];
  const fields: Field[] = [];
  while (at < bytes.length) {
    const tag = varint() ?? 0n;
    const value = tag >= 8n && tag < 1n << 32n ? readers[Number(tag & 7n)]?.() : undefined;
    if (value === undefined) return undefined;
    fields.push({ number: Number(tag >> 3n), value });
  }
  return fields;
}

/** Returns the bytes at a path of field numbers, or none. */
export function bytesAt(message: Bytes, ...path: number[]): Bytes {
  return path.reduce<Bytes>((bytes, wanted) => {
    const value = readFields(bytes)?.findLast(({ number }) => number === wanted)?.value;
    return typeof value === "string" ? value : "";
  }, message);
}
