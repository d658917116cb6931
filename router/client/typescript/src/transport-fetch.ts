import { messageOf } from "./errors.js";
import { type HttpRequest, type HttpResponse, pem, type TlsOptions, type Transport, Unreachable } from "./transport.js";

interface Runtimes {
  Deno?: { createHttpClient(options: object): { close(): void } };
  Bun?: unknown;
}

/** The transport of browsers, Deno and Bun. */
export class FetchTransport implements Transport {
  readonly resends = true;
  readonly #fetch: typeof fetch;
  readonly #custom: boolean;
  readonly #extras: { client?: { close(): void }; tls?: TlsOptions } = {};

  constructor(tls: TlsOptions | undefined, custom: typeof fetch | undefined) {
    this.#fetch = (url, init) => (custom ?? fetch)(url, init); // browsers refuse fetch as another object's method
    this.#custom = custom !== undefined;
    const [ca, cert, key] = [tls?.ca, tls?.cert, tls?.key].map(pem);
    if (!ca && !cert) return;
    const { Deno, Bun } = globalThis as Runtimes;
    if (Deno) this.#extras.client = Deno.createHttpClient({ caCerts: ca ? [ca] : [], cert, key });
    else if (Bun) this.#extras.tls = { ca, cert, key };
    else
      throw new TypeError(
        "this fetch takes no certificates: remove the option tls, and install them where fetch looks",
      );
  }

  async send({ server, target, method, headers, body: content, scope }: HttpRequest): Promise<HttpResponse> {
    const body = typeof content === "string" ? new TextEncoder().encode(content) : content;
    const { signal } = scope;
    try {
      const response = await this.#fetch(server + target, {
        method,
        headers,
        body,
        signal,
        ...this.#extras,
        redirect: "manual",
      });
      return {
        status: response.status,
        header: (name) => response.headers.get(name) ?? undefined,
        body: chunks(response.body),
        async read(take) {
          for await (const chunk of chunks(response.body)) take(chunk);
        },
      };
    } catch (error) {
      throw failedToConnect(error) ? new Unreachable(error, false) : error;
    }
  }

  isHooked(): boolean {
    return this.#custom || !isPlain(globalThis.fetch);
  }

  /** Browsers delay timers, in hidden pages by a second or more. */
  afterTurn(callback: () => void): void {
    queueMicrotask(callback);
  }

  close(): void {
    this.#extras.client?.close();
    this.#extras.client = undefined;
  }
}

/**
 * Recognizes the runtime's own fetch by its source, because a patch may be older than this module. Node's doesn't
 * count: its dispatchers and subscribers can't be seen from here.
 */
function isPlain(send: typeof fetch | undefined): boolean {
  if (send?.name !== "fetch") return false; // a bound function looks native too
  const source = Function.prototype.toString.call(send);
  if ((globalThis as Runtimes).Deno) return /\blazyFetch\(\)\.fetch\(|\bopPromise\b/.test(source);
  return /^function fetch\(\) \{\s*\[native code]\s*}$/.test(source) && !("prototype" in send);
}

/** Recognizes the errors of Bun and Deno. It only shortens the wait for a wrong address, and never decides an outcome. */
function failedToConnect(error: unknown): boolean {
  const code = (error as { code?: unknown } | undefined)?.code;
  return /ConnectionRefused|ECONNREFUSED|ENOTFOUND|\(Connect\)|certificate/i.test(`${code} ${messageOf(error)}`);
}

/** Safari can't iterate over a ReadableStream. */
export async function* chunks(body: ReadableStream<Uint8Array> | null): AsyncGenerator<Uint8Array> {
  if (!body) return;
  const reader = body.getReader();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
  } finally {
    reader.cancel().catch(() => {}); // it repeats the error that read has thrown
  }
}
