import { Avoidance } from "./avoidance.js";
import { LockstepError } from "./errors.js";
import { firstAvoidance, longestAvoidance, maxGroups } from "./primaries.js";
import type { Request } from "./wire.js";

/** Matches the requests that any copy answers. It captures the group and the route. */
const readRoute =
  /^(?:GET|POST) \/v1\/groups\/([^/]+)\/(query$|sql$|changes$|tables\/[^/]+\/rows$|topics\/[^/]+$|files(?:\/|$))/;

/** A request that prefers nearby servers. */
export interface Read {
  group: string;
  /** What reads have in common that a node refuses for the same reasons. */
  kind: string;
}

/**
 * Remembers how the nearby servers have served reads. It learns only from the answers to reads, so it needs no
 * rights, requests or timers of its own.
 */
export class Nearby {
  /** By group: the place in servers of the one to ask first. */
  readonly #start = new Map<string, number>();
  readonly #silent = new Avoidance(firstAvoidance, longestAvoidance);
  /** By kind. A refusal says nothing about other reads: a node without a majority still serves local ones. */
  readonly #refusing = new Map<string, Avoidance>();

  constructor(readonly servers: readonly string[]) {}

  readOf({ method, path, query, write }: Request): Read | undefined {
    const match = this.servers.length > 0 && !write && readRoute.exec(`${method} ${path}`);
    if (!match || needsPresent(match[2] as string, query)) return undefined;
    return { group: match[1] as string, kind: `${match[1]} ${match[2]} ${query?.consistency ?? ""}` };
  }

  /** Puts the nearby servers first, and those that are avoided last. */
  order({ group, kind }: Read, usual: readonly string[]): string[] {
    const good: string[] = [];
    const avoided: string[] = [];
    for (const server of rotated(this.servers, this.#start.get(group) ?? 0)) {
      (this.#silent.has(server) || this.#refusing.get(kind)?.has(server) ? avoided : good).push(server);
    }
    return [...good, ...usual.filter((server) => !this.servers.includes(server)), ...avoided];
  }

  /** Records an answer or a final refusal. A server that has forwarded the read may have no copy, and the next may. */
  answered({ group, kind }: Read, server: string, forwarded: boolean): void {
    this.#silent.heard(server);
    this.#silent.tried(server, true);
    this.#refusing.get(kind)?.tried(server, true);
    if (forwarded) this.#moveOn(group, server);
  }

  /** Records a failure that another attempt may solve. */
  failed({ group, kind }: Read, server: string, error: unknown): void {
    const refused = error instanceof LockstepError;
    if (refused) this.#silent.heard(server);
    if (refused && error.code === "unauthenticated") return; // a feed's session has expired
    this.#moveOn(group, server);
    if (refused && !this.#refusing.has(kind)) {
      if (this.#refusing.size >= maxGroups) this.#refusing.clear();
      this.#refusing.set(kind, new Avoidance(firstAvoidance, longestAvoidance));
    }
    (refused ? this.#refusing.get(kind) : this.#silent)?.tried(server, false);
  }

  /** Records that the caller has given up. Its own timeout may be shorter than that of an attempt. */
  abandoned(server: string, sent: number): void {
    this.#silent.timedOut(server, sent);
  }

  #moveOn(group: string, server: string): void {
    if (this.#start.size >= maxGroups) this.#start.clear();
    this.#start.set(group, this.servers.indexOf(server) + 1);
  }
}

/**
 * Reports whether a feed ends or begins at the present. That would be the present of a nearby copy, which may be far
 * behind, and a feed has no consistency that could demand more.
 */
function needsPresent(route: string, query: Request["query"]): boolean {
  if (route !== "changes" && !route.startsWith("topics/")) return false;
  const now = query?.offset === undefined && ["", "now", "end"].includes(String(query?.from ?? ""));
  return now || String(query?.follow) === "false";
}

/** Returns all servers, beginning with the one at first. */
export function rotated(servers: readonly string[], first: number): string[] {
  return servers.map((_, n) => servers[(first + n) % servers.length] as string);
}
