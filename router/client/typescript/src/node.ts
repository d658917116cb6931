import { AsyncResource } from "node:async_hooks";
import { detachWith } from "./batches.js";
import { Client as PortableClient } from "./client.js";
import type { TlsOptions, Transport } from "./transport.js";
import { NodeTransport } from "./transport-node.js";

export * from "./index.js";

// A client may be made within a caller's context, so batches get that of this module.
detachWith(AsyncResource.bind((send: () => void) => send()));

/** The entry point for Node has its own transport. No other entry point leads to a node: module. */
export class Client extends PortableClient {
  protected override createTransport(tls: TlsOptions | undefined): Transport {
    return new NodeTransport(tls);
  }
}
