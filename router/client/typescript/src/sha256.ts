type CreateHash = (name: "sha256") => { update(data: Uint8Array): unknown; digest(encoding: "hex"): string };

interface Runtime {
  process?: { getBuiltinModule?(name: string): { createHash?: CreateHash } | undefined };
}

/** Browsers hash only what is in memory as a whole. */
const mostKept = 32 << 20;

/** Hashes content with what the runtime offers. */
export class Sha256 {
  readonly #running: ReturnType<CreateHash> | undefined;
  #kept: Uint8Array<ArrayBuffer>[] | undefined;
  #size = 0;

  constructor() {
    // An import would make bundlers for browsers look for the module.
    const create = (globalThis as Runtime).process?.getBuiltinModule?.("node:crypto")?.createHash;
    this.#running = create?.("sha256");
    if (!create && globalThis.crypto?.subtle) this.#kept = [];
  }

  update(data: Uint8Array): void {
    this.#running?.update(data);
    this.#size += data.length;
    if (this.#size > mostKept) this.#kept = undefined;
    this.#kept?.push(new Uint8Array(data));
  }

  /** Returns undefined if the runtime can't hash this content. */
  async hex(): Promise<string | undefined> {
    if (!this.#kept) return this.#running?.digest("hex");
    const sum = await crypto.subtle.digest("SHA-256", await new Blob(this.#kept).arrayBuffer());
    return Array.from(new Uint8Array(sum), (byte) => byte.toString(16).padStart(2, "0")).join("");
  }
}
