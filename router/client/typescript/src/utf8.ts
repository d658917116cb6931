/** With the flag u, this matches only a surrogate without its partner. */
const loneSurrogate = /\p{Surrogate}/u;

/** Throws for text that has no UTF-8. TextEncoder and sockets would silently replace a part of it. */
export function checkText(text: string, what: string): void {
  if (loneSurrogate.test(text)) {
    throw new TypeError(`${what} has half of a surrogate pair, so it has no UTF-8: cut text only between characters`);
  }
}

export function utf8Of(text: string, what: string): Uint8Array {
  checkText(text, what);
  return new TextEncoder().encode(text);
}
