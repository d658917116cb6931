import { ClientChannels } from "./channel.js";
import { type Answer, Cluster } from "./cluster.js";
import { environmentOptions, variable } from "./environment.js";
import { LockstepError, refusedAt } from "./errors.js";
import { Group } from "./group.js";
import { Listener } from "./handlers.js";
import type { HeaderSource } from "./headers.js";
import { stringify } from "./json.js";
import { type CallOptions, callNames, check, pathOf, type Query } from "./options.js";
import { Task } from "./task.js";
import type { TaskInfo } from "./task-info.js";
import { duration } from "./time.js";
import { type Token, Tokens } from "./tokens.js";
import type { TlsOptions, Transport } from "./transport.js";
import { FetchTransport } from "./transport-fetch.js";
import { checkText } from "./utf8.js";
import { Wire } from "./wire.js";

/** Only servers is required. All times are milliseconds. */
export interface ClientOptions {
  /** The HTTP addresses of nodes, as "host:port" or a URL. A string may have several, separated by commas. */
  servers: string | readonly string[];
  /**
   * Those of servers that reads of rows, queries, SQL, feeds, topics and files ask first, such as the nodes of this
   * site. The others follow if they fail. It affects neither writes nor the consistency of reads.
   */
  nearby?: string | readonly string[];
  token?: Token;
  /**
   * Whether an answer of the function token serves all calls, until it is refused or forgotten. Set it if the client
   * has one user and the function is expensive. By default each call asks, except in a browser's page.
   */
  shareToken?: boolean;
  /** With it, servers without a scheme use HTTPS. */
  tls?: TlsOptions;
  /** The time for all attempts of a call; 30 s by default. */
  timeout?: number;
  /** The time for one attempt if there is another server to try; 5 s by default. */
  attemptTimeout?: number;
  /** How long a call continues if no server can be connected to; 2 s by default. */
  dialPatience?: number;
  /** How long a call continues after no_quorum if nothing can have been applied; until its timeout by default. */
  quorumPatience?: number;
  /** How long a transaction waits for the known primary before it goes to the usual server; 200 ms by default. */
  shortcutPatience?: number;
  /** Headers for all requests. A function can return the current traceparent, or the visitor's Authorization. */
  headers?: HeaderSource;
  /** Compresses large bodies and asks for compressed answers. Nodes of earlier versions refuse such bodies. */
  compression?: "gzip";
  /**
   * Makes bools, durations and json keep their types in the expressions and unions of SQL, such as max(took). A column
   * that mixes types which SQL can't tell apart is then refused. Groups with language 10 or later always do that.
   */
  typedExpressions?: boolean;
  /**
   * Whether concurrent transactions, and concurrent reads, share requests. By default they do, unless fetch is given,
   * or the global fetch or node:http is patched. Set it to true only if such code treats all callers alike: it sees a
   * batch as one request, so it can't add each caller's credentials.
   */
  batches?: boolean;
  /** Is told of each failed attempt that will be repeated. */
  onRetry?: (server: string, error: unknown) => void;
  /** Sends the requests instead of the runtime's own means, for example through a proxy. See also batches. */
  fetch?: typeof fetch;
}

const tuningNames = [
  "nearby",
  "timeout",
  "attemptTimeout",
  "dialPatience",
  "quorumPatience",
  "shortcutPatience",
  "headers",
  "compression",
  "typedExpressions",
  "batches",
  "onRetry",
  "fetch",
];

/** These routes take a POST, but change nothing. */
const readingPost = /^\/v1\/(groups\/[^/]+\/(query|sql|watch)|auth\/session)$/;

/** A short-lived token. */
export interface Session {
  token: string;
  caller: string;
  role?: string;
  /** RFC 3339. */
  expires: string;
}

export interface SessionOptions extends CallOptions {
  /** What the session may do, as far as the caller may do it too. */
  role: string;
  /** Who has signed in, such as an email address. Roles and procedures see it as caller.user. */
  user?: string;
  /** Facts about the user, as up to 1 KiB of JSON. Roles and procedures see them as caller.claims. */
  claims?: object;
  /** Limits of the user at each node, on top of those of the token. */
  limits?: { rate?: number; concurrency?: number; cost?: number };
  /** Its lifetime, such as "10m", which is the default. A number is milliseconds. */
  expires?: string | number;
}

export interface RequestOptions extends CallOptions {
  query?: Query;
  /** A string is sent as it is, and anything else as JSON. */
  body?: unknown;
}

/** Sends requests to one cluster. It connects when it is first used. */
export class Client {
  readonly #channels: ClientChannels;

  constructor(options: ClientOptions) {
    if (!options?.servers?.length)
      throw new TypeError('name at least one node: new Client({ servers: ["127.0.0.1:7400"] })');
    check(options, tuningNames, "servers", "token", "shareToken", "tls");
    const { servers, tls, compression, batches, typedExpressions = false } = options;
    check(tls ?? {}, ["ca", "cert", "key"]);
    if (!tls?.cert !== !tls?.key) throw new TypeError("give both tls.cert and tls.key, or neither");
    if (compression !== undefined && compression !== "gzip") throw new TypeError('the only compression is "gzip"');
    if (batches !== undefined && typeof batches !== "boolean")
      throw new TypeError("the option batches must be true or false");
    if (typeof typedExpressions !== "boolean") throw new TypeError("the option typedExpressions must be true or false");
    const urls = baseUrls(servers, tls ? "https" : "http");
    const nearby = [...new Set(baseUrls(options.nearby || [], tls ? "https" : "http"))];
    const stranger = nearby.find((server) => !urls.includes(server));
    if (stranger) {
      throw new TypeError(
        `the nearby server "${stranger}" is not one of the servers: add it to them, with the same spelling`,
      );
    }
    const transport = options.fetch ? new FetchTransport(tls, options.fetch) : this.createTransport(tls);
    const wire = new Wire(transport, compression !== undefined, typedExpressions);
    const patience = {
      timeout: options.timeout ?? 30_000,
      attemptTimeout: options.attemptTimeout ?? 5000,
      dialPatience: options.dialPatience ?? 2000,
      quorumPatience: options.quorumPatience ?? Infinity,
      shortcutPatience: options.shortcutPatience ?? 200,
      onRetry: options.onRetry && new Listener("onRetry", options.onRetry).tell,
    };
    this.#channels = new ClientChannels(
      new Cluster(urls, wire, patience, batches, nearby),
      new Tokens(options.token, options.shareToken),
      options.headers,
    );
  }

  /**
   * Makes a client from LOCKSTEP_SERVER, LOCKSTEP_TOKEN or LOCKSTEP_TOKEN_FILE, and the files LOCKSTEP_CACERT,
   * LOCKSTEP_CERT and LOCKSTEP_KEY. A task's command needs nothing else, because its node sets the variables.
   */
  static fromEnvironment(options: Omit<ClientOptions, "servers" | "token" | "shareToken" | "tls"> = {}): Client {
    check(options, tuningNames);
    return new this({ ...options, ...environmentOptions() });
  }

  protected createTransport(tls: TlsOptions | undefined): Transport {
    return new FetchTransport(tls, undefined);
  }

  /** Refers to a group, by default the task's own in LOCKSTEP_GROUP. It sends no request. */
  group(...named: [name: string] | []): Group {
    // An undefined name is a mistake, which must not reach another group.
    const name = named.length > 0 ? (named[0] as string) : variable("LOCKSTEP_GROUP");
    if (name === undefined && named.length === 0) throw new TypeError("name the group, or set LOCKSTEP_GROUP");
    return new Group(this.#channels, name as string);
  }

  /** Refers to a task. The tasks that every group has need the group's name. */
  task(name: string, group?: string): Task {
    return new Task(this.#channels, name, group);
  }

  async tasks(options: CallOptions & { group?: string } = {}): Promise<TaskInfo[]> {
    check(options, callNames, "group");
    const call = { method: "GET", path: pathOf("tasks"), query: { group: options.group } };
    return (await this.#channels.begin(options).json<{ tasks: TaskInfo[] }>(call, options)).tasks;
  }

  /** Issues a short-lived token, for example for a browser. It never has more rights than this client. */
  async session(options: SessionOptions): Promise<Session> {
    check(options, callNames, "role", "user", "claims", "limits", "expires");
    const { role, user, claims, limits, expires } = options;
    const lifetime = typeof expires === "string" ? expires : duration(expires);
    const body = stringify({ role, user, claims, limits, expires: lifetime });
    try {
      return await this.#channels
        .begin(options)
        .json({ method: "POST", path: pathOf("auth", "session"), body }, options);
    } catch (error) {
      if (typeof expires !== "number" || !refusedAt(error, "/expires")) throw error;
      const detail = `${error.problem.detail}; the number ${expires} was read as milliseconds: write a string such as "10m"`;
      throw new LockstepError({ ...error.problem, detail }, { server: error.server });
    }
  }

  /**
   * Sends any request of the API, and repeats it like all others. Administrative requests are safe to repeat.
   * Don't send transactions this way, because it adds no id.
   */
  async request<T = unknown>(method: string, path: string, options: RequestOptions = {}): Promise<Answer<T>> {
    check(options, callNames, "query", "body");
    if (!/^(GET|POST|PUT|PATCH|DELETE)$/.test(method)) throw new TypeError(`the API has no method ${method}`);
    if (!/^\/[^?#\s]*$/.test(path)) throw new TypeError(`${path} is not a path: begin with / and use the option query`);
    const { query, body } = options;
    if (method === "GET" && body !== undefined) throw new TypeError("a GET request has no body");
    if (typeof body === "string") checkText(body, "the body");
    const text = body === undefined || typeof body === "string" ? body : stringify(body);
    const long = method !== "GET";
    const write = long && !readingPost.test(path);
    return this.#channels.begin(options).fetch({ method, path, query, body: text, write, long }, options, true);
  }

  /**
   * Call it when the user signs out or changes. The next call asks the function token again. Live queries of the former
   * token end and drop their results. Other running calls finish as the former user.
   */
  forgetToken(): void {
    this.#channels.forgetToken();
  }

  /** Releases the connections. Later calls fail, and running ones may. Idle connections never keep a process alive. */
  close(): void {
    this.#channels.cluster.close();
  }
}

function baseUrls(servers: string | readonly string[], scheme: string): string[] {
  const listed = typeof servers === "string" ? servers.split(",") : servers;
  if (!Array.isArray(listed))
    throw new TypeError(`servers and nearby take addresses such as ["127.0.0.1:7400"], not ${servers}`);
  return listed.map((server) => baseUrl(server, scheme));
}

function baseUrl(server: string, scheme: string): string {
  const text = server.includes("://") ? server.trim() : `${scheme}://${server.trim()}`;
  try {
    const url = new URL(text);
    if (/^https?:$/.test(url.protocol) && url.href === `${url.origin}/`) return url.origin;
  } catch {
    // The error below says more.
  }
  throw new TypeError(`the server "${server}" is not an address: write host:port or https://host:port, without a path`);
}
