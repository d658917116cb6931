import http from "node:http";
import https from "node:https";
import { pipeline, type Readable } from "node:stream";
import { setImmediate } from "node:timers";
import { createSecureContext } from "node:tls";
import { createGunzip } from "node:zlib";
import { isHooked } from "./hooks-node.js";
import { type HttpRequest, type HttpResponse, pem, type TlsOptions, type Transport } from "./transport.js";
import { type Address, dialTimeout, failureOf, Sockets } from "./transport-sockets.js";

/** The class URL would leave such a target as it is: nothing needs escapes, and its path has no dots to resolve. */
const plainTarget = /^[\w/-]+(\?[\w%&=.-]+)?$/;

/** The transport of Node. Its fetch takes no certificates, and doesn't say whether a request was sent. */
export class NodeTransport implements Transport {
  readonly resends = false;
  readonly #plain: http.Agent;
  readonly #secure: https.Agent;
  readonly #sockets: Sockets;
  readonly #addresses = new Map<string, Address>();

  constructor(tls: TlsOptions | undefined) {
    const pool = { keepAlive: true, timeout: 60_000 };
    const secureContext = tls && createSecureContext({ ca: pem(tls.ca), cert: pem(tls.cert), key: pem(tls.key) });
    this.#plain = new http.Agent(pool);
    this.#secure = new https.Agent({ ...pool, secureContext });
    this.#sockets = new Sockets(secureContext);
  }

  send(request: HttpRequest): Promise<HttpResponse> {
    const direct = request.readBatch && plainTarget.test(request.target) && !this.isHooked(request.server);
    return (direct && this.#sockets.send(this.#addressOf(request.server), request)) || this.#request(request);
  }

  #request({ server, target, method, headers, body: content, scope }: HttpRequest): Promise<HttpResponse> {
    return new Promise((resolve, reject) => {
      const { secure, host, port } = this.#addressOf(server);
      const url = plainTarget.test(target) ? undefined : new URL(server + target);
      const body = typeof content === "string" ? Buffer.from(content) : content;
      const all: http.OutgoingHttpHeaders = { "user-agent": "lockstep-client", ...headers };
      if (body) all["content-length"] = body.length;
      const request = (secure ? https : http).request({
        host,
        port,
        path: url ? url.pathname + url.search : target,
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
      request.on("error", (error) => reject(failureOf(error, connected)));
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

  isHooked(server: string): boolean {
    const { secure } = this.#addressOf(server);
    return isHooked(secure, secure ? this.#secure : this.#plain);
  }

  afterTurn(callback: () => void): void {
    setImmediate(callback);
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
    this.#sockets.close();
  }

  /** Node is slow to take a URL apart. */
  #addressOf(server: string): Address {
    let address = this.#addresses.get(server);
    if (!address) {
      const { protocol, hostname, port } = new URL(server);
      address = { secure: protocol === "https:", host: hostname.replace(/^\[|]$/g, ""), port };
      this.#addresses.set(server, address);
    }
    return address;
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
