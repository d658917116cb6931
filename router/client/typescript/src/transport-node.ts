import http from "node:http";
import https from "node:https";
import { pipeline } from "node:stream";
import { createSecureContext } from "node:tls";
import { createGunzip } from "node:zlib";
import { onAbort } from "./time.js";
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

  send({ url, method, headers, body, signal }: HttpRequest): Promise<HttpResponse> {
    return new Promise((resolve, reject) => {
      const secure = url.startsWith("https:");
      const request = (secure ? https : http).request(url, {
        method,
        headers: { "user-agent": "lockstep-client", ...headers, ...(body && { "content-length": body.length }) },
        agent: secure ? this.#secure : this.#plain,
      });
      let connected = false;
      const dialing = setTimeout(
        () => request.destroy(new Error(`no connection within ${dialTimeout} ms`)),
        dialTimeout,
      );
      const connect = () => {
        connected = true;
        clearTimeout(dialing);
      };
      request.on("socket", (socket) => {
        if (socket.connecting) socket.once(secure ? "secureConnect" : "connect", connect);
        else connect();
      });
      request.on("error", (error: NodeJS.ErrnoException) => {
        reject(!connected || refusedCertificate.test(error.code ?? "") ? new Unreachable(error, true) : error);
      });
      request.on("response", (response) => {
        const gzip = response.headers["content-encoding"] === "gzip";
        resolve({
          status: response.statusCode ?? 0,
          header: (name) => response.headers[name]?.toString(),
          body: gzip ? pipeline(response, createGunzip(), () => {}) : response, // the reader gets the errors
        });
      });
      // An error passed to destroy could reach a socket that is back in the pool, where it would end the process.
      const detach = onAbort(signal, () => request.destroy());
      request.on("close", () => {
        clearTimeout(dialing);
        detach();
      });
      request.end(body);
    });
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }
}
