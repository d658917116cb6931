import net from "node:net";
import tls from "node:tls";
import { type HttpRequest, type HttpResponse, Unreachable } from "./transport.js";

/** A connection gets time for several retransmissions of a SYN. */
export const dialTimeout = 3000;
/** Proxies close idle connections later, and a client that pauses for so long can afford a new one. */
const idleTimeout = 4000;
/** Limits the head of an answer, like node:http. */
const maxHeadBytes = 16 << 10;
const empty: Buffer = Buffer.alloc(0);

/** With TLS 1.3, a server refuses a certificate after the client's handshake, but before it reads the request. */
const refusedCertificate = /^ERR_SSL_.*ALERT_.*(CERTIFICATE|UNKNOWN_CA)/;

/** Marks a socket's error if the server can't have read the request. */
export function failureOf(error: NodeJS.ErrnoException, connected: boolean): Error {
  return !connected || refusedCertificate.test(error.code ?? "") ? new Unreachable(error, true) : error;
}

export interface Address {
  secure: boolean;
  host: string;
  port: string;
}

/**
 * Sends batches of reads without node:http, which is a third of their cost. It understands only a node's usual answer.
 * Any other looks like a refusal of the batch, after which each read goes through node:http.
 */
export class Sockets {
  readonly #all = new Set<Connection>();

  constructor(private readonly secureContext: tls.SecureContext | undefined) {}

  /** Returns nothing if the request needs node:http. Its target must need no escapes. */
  send(address: Address, { server, target, headers, body, scope }: HttpRequest): Promise<HttpResponse> | undefined {
    if (typeof body !== "string" || headers["accept-encoding"] !== "identity") return undefined;
    let head = `POST ${target} HTTP/1.1\r\nhost: ${server.slice(server.indexOf("//") + 2)}\r\n`;
    if (!("user-agent" in headers)) head += "user-agent: lockstep-client\r\n";
    for (const name of Object.keys(headers)) {
      const line = `${name}: ${headers[name]}`;
      if (/^(host|connection|expect|content-length|transfer-encoding):|[^ -~]/.test(line)) return undefined;
      head += `${line}\r\n`;
    }
    return this.#connection(address).send(`${head}content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`, scope);
  }

  close(): void {
    for (const connection of this.#all) connection.socket.destroy();
  }

  #connection(address: Address): Connection {
    for (const connection of this.#all) if (connection.address === address && connection.idle) return connection;
    const { secure, host, port } = address;
    const servername = net.isIP(host) ? undefined : host;
    const socket = secure
      ? tls.connect({ host, port: Number(port || 443), servername, secureContext: this.secureContext })
      : net.connect({ host, port: Number(port || 80) });
    const connection = new Connection(address, socket);
    this.#all.add(connection);
    socket.on("close", () => this.#all.delete(connection));
    return connection;
  }
}

/** Carries one request at a time. */
class Connection {
  #answer: ChunkedAnswer | undefined;
  #scope: HttpRequest["scope"] | undefined;

  constructor(
    readonly address: Address,
    readonly socket: net.Socket,
  ) {
    let connected = false;
    socket.setNoDelay().setTimeout(dialTimeout);
    socket.once(address.secure ? "secureConnect" : "connect", () => {
      connected = true;
      socket.setTimeout(idleTimeout);
    });
    socket.on("timeout", () => {
      if (!connected || !this.#answer) socket.destroy(new Error(`no connection within ${dialTimeout} ms`));
    });
    socket.on("error", (error) => this.#answer?.fail(failureOf(error, connected)));
    socket.on("close", () => this.#answer?.fail(new Error("the answer broke off")));
    socket.on("data", (bytes: Buffer) => this.#take(bytes));
  }

  get idle(): boolean {
    return !this.#answer && this.socket.readyState === "open";
  }

  send(request: string, scope: HttpRequest["scope"]): Promise<HttpResponse> {
    return new Promise((resolve, reject) => {
      this.#answer = new ChunkedAnswer(resolve, reject);
      this.#scope = scope;
      scope.watch(() => this.socket.destroy());
      this.socket.ref().write(request);
    });
  }

  #take(bytes: Buffer): void {
    const answer = this.#answer;
    try {
      if (answer && !answer.add(bytes)) return;
    } catch (error) {
      answer?.fail(error);
    }
    this.#scope?.watch(undefined);
    this.#answer = this.#scope = undefined;
    // Bytes that nobody has asked for must not pass for the next answer.
    if (answer?.reusable) this.socket.unref();
    else this.socket.destroy();
  }
}

/** Parses an answer with the status 200 and a chunked body (RFC 9112). Others have only their status. */
export class ChunkedAnswer implements HttpResponse {
  status = 0;
  /** The answer is complete, and its connection may carry another request. */
  reusable = false;
  readonly #headers = new Map<string, string>();
  /** The start of a head or of a line. */
  #rest = empty;
  /** The bytes that the present chunk still lacks. */
  #lacking = 0;
  #nextLine: "size" | "end of chunk" | "end" = "size";
  /** What arrives before read is called. */
  readonly #early: Uint8Array[] = [];
  #take = (chunk: Uint8Array): void => void this.#early.push(chunk);
  #end: (failure?: { error: unknown }) => void = () => {};
  readonly #ended = new Promise<{ error: unknown } | undefined>((resolve) => {
    this.#end = resolve;
  });

  constructor(
    private readonly begin: (answer: HttpResponse) => void,
    private readonly refuse: (error: unknown) => void,
  ) {}

  header(name: string): string | undefined {
    return this.#headers.get(name);
  }

  get body(): never {
    throw new TypeError("the answer of a batch is taken with read");
  }

  async read(take: (chunk: Uint8Array) => void): Promise<void> {
    this.#take = take;
    for (const chunk of this.#early.splice(0)) take(chunk);
    const failure = await this.#ended;
    if (failure) throw failure.error;
  }

  fail(error: unknown): void {
    this.refuse(error);
    this.#end({ error });
  }

  /** Takes the connection's next bytes, and reports whether the answer has ended. */
  add(more: Buffer): boolean {
    const bytes = this.#rest.length > 0 ? Buffer.concat([this.#rest, more]) : more;
    this.#rest = empty;
    for (let at = 0; at < bytes.length;) {
      if (this.#lacking > 0) {
        const chunk = bytes.subarray(at, at + this.#lacking);
        at += chunk.length;
        this.#lacking -= chunk.length;
        this.#take(chunk);
        continue;
      }
      const separator = this.status ? "\r\n" : "\r\n\r\n";
      const end = bytes.indexOf(separator, at, "latin1");
      if (end < 0) {
        this.#rest = bytes.subarray(at);
        if (this.#rest.length > maxHeadBytes) throw new Error("the answer has too long a head");
        return false;
      }
      const text = bytes.toString("latin1", at, end);
      at = end + separator.length;
      if (this.status ? this.#line(text) : this.#head(text)) continue;
      this.reusable =
        this.#nextLine === "end" && at === bytes.length && !/close/i.test(this.header("connection") ?? "");
      this.#end();
      return true;
    }
    return false;
  }

  /** Reports whether the body will be read. */
  #head(text: string): boolean {
    if (!/^HTTP\/1\.[01] [1-5]\d\d/.test(text)) throw new Error("the answer is not HTTP");
    this.status = Number(text.slice(9, 12));
    for (const line of text.split("\r\n").slice(1)) {
      const colon = line.indexOf(":");
      this.#headers.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim());
    }
    const usual =
      this.status === 200 && this.header("transfer-encoding") === "chunked" && !this.header("content-encoding");
    if (!usual) this.#headers.clear();
    this.begin(this);
    return usual;
  }

  /** Reports whether the body goes on. */
  #line(text: string): boolean {
    if (this.#nextLine === "end") return text !== ""; // a trailer
    if (this.#nextLine === "end of chunk" && text === "") {
      this.#nextLine = "size";
    } else if (this.#nextLine === "size" && /^[\da-f]{1,12}(;|$)/i.test(text)) {
      this.#lacking = Number.parseInt(text, 16);
      this.#nextLine = this.#lacking > 0 ? "end of chunk" : "end";
    } else {
      throw new Error("the answer has a broken chunk");
    }
    return true;
  }
}
