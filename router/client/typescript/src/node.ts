import { Client as PortableClient } from "./client.js";
import type { TlsOptions, Transport } from "./transport.js";
import { NodeTransport } from "./transport-node.js";

export * from "./index.js";

/** The entry point for Node differs only in its transport. No other entry point leads to a node: module. */
export class Client extends PortableClient {
  protected override createTransport(tls: TlsOptions | undefined): Transport {
    return new NodeTransport(tls);
  }
}
