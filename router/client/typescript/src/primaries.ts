import { Avoidance } from "./avoidance.js";

/** The time without shortcuts to a server after one has failed. It doubles, because the server may be out of reach. */
export const firstAvoidance = 5000;
export const longestAvoidance = 600_000;
export const maxGroups = 16_384;

/** Remembers which of the configured servers is each group's primary. */
export class Primaries {
  readonly #byGroup = new Map<string, string>();
  readonly #avoided = new Avoidance(firstAvoidance, longestAvoidance);

  of(group: string): string | undefined {
    const server = this.#byGroup.get(group);
    return server === undefined || this.#avoided.has(server) ? undefined : server;
  }

  set(group: string, server: string | undefined): void {
    if (this.#byGroup.get(group) === server) return;
    this.#byGroup.delete(group);
    if (this.#byGroup.size >= maxGroups) this.#byGroup.clear();
    if (server !== undefined) this.#byGroup.set(group, server);
  }

  /** Records the result of a shortcut. */
  tried(server: string, answered: boolean): void {
    this.#avoided.tried(server, answered);
  }
}
