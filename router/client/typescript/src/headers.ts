export type HeaderValues = Readonly<Record<string, string>>;

export type HeaderSource = Record<string, string> | (() => Record<string, string> | Promise<Record<string, string>>);

/** The headers that say nothing about the caller, with their names in a line of a batch. */
export const traceHeaders = new Map([
  ["x-request-id", "request_id"],
  ["traceparent", "traceparent"],
  ["tracestate", "tracestate"],
]);

/** Later sources win. It checks like the class Headers, which is slow on Node. */
export function merged(...sources: (HeaderValues | undefined)[]): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const source of sources) {
    for (const [name, given] of Object.entries(source ?? {})) {
      const value = `${given}`.trim();
      if (!/^[\w!#$%&'*+.^`|~-]+$/.test(name)) throw new TypeError(`${JSON.stringify(name)} can't be a header's name`);
      if (/[^\t -~\x80-\xff]/.test(value)) {
        throw new TypeError(
          `the header ${name} has a line break or another character that HTTP can't carry: encode it`,
        );
      }
      headers[name.toLowerCase()] = value;
    }
  }
  return headers;
}

/** Adds to the header Prefer. The names of the headers must be in lower case. */
export function withPreference(headers: HeaderValues, preference: string): HeaderValues {
  return { ...headers, prefer: headers.prefer ? `${headers.prefer}, ${preference}` : preference };
}
