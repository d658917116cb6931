import { createHash } from "node:crypto";
import { Client as PortableClient } from "./client.js";
import { hashWith } from "./sha256.js";
import type { TlsOptions, Transport } from "./transport.js";
import { NodeTransport } from "./transport-node.js";

export * from "./index.js";

hashWith(createHash);

/** The entry point for Node differs only in its transport and its hash. No other entry point leads to a node: module. */
export class Client extends PortableClient {
  protected override createTransport(tls: TlsOptions | undefined): Transport {
    return new NodeTransport(tls);
  }
}
