export interface FileInfo {
  path: string;
  size: number;
  /** The hash of the content, in hexadecimal. */
  sha256: string;
  /** The media type. */
  type: string;
  /** The revision that stored the file. */
  revision: number;
  /** A time in RFC 3339. A download has only its whole seconds. */
  modified: string;
  /** When the file's retention ends. */
  expires?: string;
}

/** Returns the header that makes a request depend on a file's content. */
export function matching(sha256: string | undefined): Record<string, string> {
  if (sha256 === undefined) return {};
  if (!/^[0-9a-f]{64}$/.test(sha256)) {
    throw new TypeError(`the option ifMatch must be a file's sha256, not ${JSON.stringify(sha256)}`);
  }
  return { "if-match": `"${sha256}"` };
}
