// A program that adds each caller's token below the client. Its arguments are a server, a hook and when to install that.
import { AsyncLocalStorage } from "node:async_hooks";
import { subscribe } from "node:diagnostics_channel";
import http from "node:http";
import process from "node:process";

const [servers, hook, when] = process.argv.slice(2);
const caller = new AsyncLocalStorage();
const signed = (init) => ({ ...init, headers: { ...init.headers, authorization: caller.getStore() } });
const sign = (request) => request.setHeader("authorization", caller.getStore());
const { fetch: plainFetch } = globalThis;

const install = {
  nothing() {},
  request() {
    const { request } = http;
    http.request = (options) => request(signed(options));
  },
  end() {
    const plain = http.OutgoingMessage.prototype.end;
    http.OutgoingMessage.prototype.end = function end(...args) {
      return plain.apply(sign(this), args);
    };
  },
  agent() {
    http.Agent = class extends http.Agent {
      addRequest(request, options) {
        super.addRequest(sign(request), options);
      }
    };
  },
  fetch() {
    globalThis.fetch = function fetch(url, init) {
      return plainFetch(url, signed(init));
    };
  },
  "bound fetch"() {
    install.fetch();
    globalThis.fetch = fetch.bind(globalThis);
  },
  "proxied fetch"() {
    globalThis.fetch = new Proxy(fetch, { apply: (plain, _, [url, init]) => plain(url, signed(init)) });
  },
  undici() {
    subscribe("undici:request:create", ({ request }) => request.addHeader("authorization", caller.getStore()));
  },
};

if (when === "before") install[hook]();
const { Client } = await caller.run("ann", () => import(hook === "undici" ? "../dist/index.js" : "lockstep-client"));
const group = new Client({ servers }).group("g");
if (when === "after") install[hook]();
const use = (id) => [group.row("t", id), group.call("p", {}, { id })];
await Promise.all(["bob", "eve"].flatMap((name) => caller.run(name, use, name)));
