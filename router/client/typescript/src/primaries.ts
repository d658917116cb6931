import { now } from "./time.js";

/** The time without shortcuts to a server after one has failed. It doubles, because the server may be out of reach. */
const firstAvoidance = 5000;
const longestAvoidance = 600_000;
const maxGroups = 16_384;

/** Remembers which of the configured servers is each group's primary. */
export class Primaries {
  readonly #byGroup = new Map<string, string>();
  readonly #avoided = new Map<string, { until: number; length: number }>();

  of(group: string): string | undefined {
    const server = this.#byGroup.get(group);
    return server === undefined || this.#avoids(server) ? undefined : server;
  }

  set(group: string, server: string | undefined): void {
    this.#byGroup.delete(group);
    if (this.#byGroup.size >= maxGroups) this.#byGroup.clear();
    if (server !== undefined) this.#byGroup.set(group, server);
  }

  /** Records the result of a shortcut. Concurrent failures count as one. */
  tried(server: string, answered: boolean): void {
    if (this.#avoids(server)) return;
    const length = Math.min(Math.max(2 * (this.#avoided.get(server)?.length ?? 0), firstAvoidance), longestAvoidance);
    if (answered) this.#avoided.delete(server);
    else this.#avoided.set(server, { until: now() + length, length });
  }

  #avoids(server: string): boolean {
    return (this.#avoided.get(server)?.until ?? 0) > now();
  }
}
