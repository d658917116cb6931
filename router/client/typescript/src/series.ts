import { utf8Of } from "./utf8.js";

const maxCount = 256;

/**
 * Returns the group that has a key's data, such as a tenant's: `groupFor("shop", 16, tenant)` is one of shop-00 to shop-15.
 *
 * The number is the CRC-32 of the key's UTF-8, modulo count. All clients and versions agree on it.
 * Keys are taken byte for byte, so "Acme" and "acme" are different.
 */
export function groupFor(series: string, count: number, key: string): string {
  if (!Number.isInteger(count) || count < 1 || count > maxCount) {
    throw new RangeError(`a series has 1 to ${maxCount} groups, not ${JSON.stringify(count)}`);
  }
  if (typeof key !== "string") throw new TypeError(`the key must be text, not ${typeof key}: convert it with String()`);
  const number = crc32(utf8Of(key, "the key")) % count;
  return `${series}-${String(number).padStart(2, "0")}`;
}

/** The checksum of zlib. Browsers don't offer it. */
function crc32(bytes: Uint8Array): number {
  let sum = ~0;
  for (const byte of bytes) {
    sum ^= byte;
    for (let bit = 0; bit < 8; bit++) sum = sum & 1 ? (sum >>> 1) ^ 0xedb88320 : sum >>> 1;
  }
  return ~sum >>> 0;
}
