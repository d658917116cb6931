import http from "node:http";
import https from "node:https";
import { pipeline, type Readable } from "node:stream";
import { setImmediate } from "node:timers";
import { createSecureContext } from "node:tls";
import { createGunzip } from "node:zlib";
import { type HttpRequest, type HttpResponse, pem, type TlsOptions, type Transport, Unreachable } from "./transport.js";

/** A connection gets time for several retransmissions of a SYN. */
const dialTimeout = 3000;

/** With TLS 1.3, a server refuses a certificate after the client's handshake, but before it reads the request. */
const refusedCertificate = /^ERR_SSL_.*ALERT_.*(CERTIFICATE|UNKNOWN_CA)/;

/** The transport of Node. Its fetch takes no certificates, and doesn't say whether a request was sent. */
export class NodeTransport implements Transport {
  readonly resends = false;
  readonly #plain: http.Agent;
  readonly #secure: https.Agent;

  constructor(tls: TlsOptions | undefined) {
    const pool = { keepAlive: true, timeout: 60_000 };
    const secureContext = tls && createSecureContext({ ca: pem(tls.ca), cert: pem(tls.cert), key: pem(tls.key) });
    this.#plain = new http.Agent(pool);
    this.#secure = new https.Agent({ ...pool, secureContext });
  }

  send({ url, method, headers, body: content, scope }: HttpRequest): Promise<HttpResponse> {
    return new Promise((resolve, reject) => {
      // Node is slow to take a URL apart, and copies the parts several times.
      const { protocol, hostname, port, pathname, search } = new URL(url);
      const secure = protocol === "https:";
      const body = typeof content === "string" ? Buffer.from(content) : content;
      const all: http.OutgoingHttpHeaders = { "user-agent": "lockstep-client", ...headers };
      if (body) all["content-length"] = body.length;
      const request = (secure ? https : http).request({
        host: hostname.startsWith("[") ? hostname.slice(1, -1) : hostname,
        port,
        path: pathname + search,
        method,
        headers: all,
        agent: secure ? this.#secure : this.#plain,
      });
      let connected = false;
      let dialing: NodeJS.Timeout | undefined;
      const connect = () => {
        connected = true;
        clearTimeout(dialing);
      };
      request.on("socket", (socket) => {
        if (!socket.connecting) return connect();
        dialing = setTimeout(() => request.destroy(new Error(`no connection within ${dialTimeout} ms`)), dialTimeout);
        socket.once(secure ? "secureConnect" : "connect", connect);
      });
      request.on("error", (error: NodeJS.ErrnoException) => {
        reject(!connected || refusedCertificate.test(error.code ?? "") ? new Unreachable(error, true) : error);
      });
      request.on("response", (response) => {
        const gzip = response.headers["content-encoding"] === "gzip";
        const body = gzip ? pipeline(response, createGunzip(), () => {}) : response; // the reader gets the errors
        resolve({
          status: response.statusCode ?? 0,
          header: (name) => response.headers[name]?.toString(),
          body,
          read: (take) => read(body, take),
        });
      });
      // An error passed to destroy could reach a socket that is back in the pool, where it would end the process.
      scope.watch(() => request.destroy());
      request.on("close", () => {
        clearTimeout(dialing);
        scope.watch(undefined);
      });
      request.end(body);
    });
  }

  afterTurn(callback: () => void): void {
    setImmediate(callback);
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }
}

function read(body: Readable, take: (chunk: Uint8Array) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    const broken = () => body.readableEnded || reject(body.errored ?? new Error("the answer broke off"));
    if (body.destroyed) broken();
    body.on("end", resolve).on("error", reject).on("close", broken);
    body.on("data", (chunk: Uint8Array) => {
      try {
        if (!body.destroyed) take(chunk);
      } catch (error) {
        reject(error);
        body.destroy();
      }
    });
  });
}
