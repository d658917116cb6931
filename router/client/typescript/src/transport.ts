import { messageOf } from "./errors.js";
import type { Scope } from "./time.js";

/** Certificates as PEM text or its bytes. Browsers use their own store instead. */
export interface TlsOptions {
  /** The cluster's authority. */
  ca?: string | Uint8Array;
  /** This client's certificate and key. */
  cert?: string | Uint8Array;
  key?: string | Uint8Array;
}

export interface HttpRequest {
  /** An origin, and the rest of the URL. */
  server: string;
  target: string;
  method: string;
  headers: Record<string, string>;
  body: string | Uint8Array<ArrayBuffer> | undefined;
  /** It is a batch of reads. They are sent again singly if it fails. */
  readBatch?: boolean;
  /** Ends the request. It isn't aborted yet, and the transport may watch it. */
  scope: Scope;
}

export interface HttpResponse {
  status: number;
  header(name: string): string | undefined;
  /** The decompressed body. It throws if the connection breaks or the request's scope is aborted. */
  body: AsyncIterable<Uint8Array>;
  /** Passes the body to take instead, which is cheaper. It also fails if take throws. */
  read(take: (chunk: Uint8Array) => void): Promise<void>;
}

/** Sends a request. It follows no redirects. */
export interface Transport {
  /** The runtime may send a request again after a broken connection, without telling. Browsers do. */
  readonly resends: boolean;
  send(request: HttpRequest): Promise<HttpResponse>;
  /** Reports whether other code may see the requests to a server. It could add each caller's credentials. */
  isHooked(server: string): boolean;
  /** Calls back when the work that is ready now has run. */
  afterTurn(callback: () => void): void;
  close(): void;
}

/** No connection could be made. After every other error of a transport, the request may have been sent. */
export class Unreachable extends Error {
  /** False if the runtime may have tried an older connection first, without telling. */
  readonly neverSent: boolean;

  constructor(cause: unknown, neverSent: boolean) {
    super(explained(messageOf(cause)), { cause });
    this.neverSent = neverSent;
  }
}

function explained(text: string): string {
  if (/wrong.version.number|packet.length.too.long|InvalidContentType/i.test(text)) {
    return "the server doesn't use TLS: write its address with http://";
  }
  return /certificate|issuer|unknown ca/i.test(text)
    ? `${text} (check the options tls.ca, tls.cert and tls.key)`
    : text;
}

export function pem(value: string | Uint8Array | undefined): string | undefined {
  return value instanceof Uint8Array ? new TextDecoder().decode(value) : value;
}
