import { channel } from "node:diagnostics_channel";
import http from "node:http";
import https from "node:https";

/**
 * Returns a test of whether an object's methods are Node's own. A patch may be older than this module, so a mark in the
 * source tells them apart. If a later Node loses a mark, that costs only speed.
 */
function recognizer(marks: Record<string, RegExp>): (owner: object) => boolean {
  const methods = Object.entries(marks).map(([name, mark]) => ({
    name,
    mark,
    verdicts: new WeakMap<object, boolean>(),
  }));
  return (owner) =>
    methods.every(({ name, mark, verdicts }) => {
      const method = Reflect.get(owner, name);
      if (typeof method !== "function") return false;
      if (!verdicts.has(method)) verdicts.set(method, mark.test(Function.prototype.toString.call(method)));
      return verdicts.get(method);
    });
}

// These methods get a request or its options while the headers can still change.
const isPlainModule = recognizer({
  request: /^function request\(.*(new ClientRequest\(url, options, cb\)|ReflectConstruct\(ClientRequest, args\))/s,
});
const isPlainAgent = recognizer({
  addRequest: /\bsetRequestSocket\(|\bkPerRequestCheckServerIdentity\b/,
  createSocket: /\binstallListeners\(/,
  reuseSocket: /\bfreeSocketErrorListener\b/,
  getName: /\bkEmptyObject\b/,
});
const isPlainRequest = recognizer({
  onSocket: /\bonSocketNT\b/,
  setHeader: /\bERR_HTTP_HEADERS_SENT\(/,
  getHeader: /\bvalidateString\(/,
  end: /\bwrite_\(/,
  _implicitHeader: /\bERR_HTTP_HEADERS_SENT\(/,
  _storeHeader: /\bprocessHeader\(/,
  _send: /\._writeRaw\(/,
});
const channels = [channel("http.client.request.created"), channel("http.client.request.start")];
const onNode = !process.versions.bun && !process.versions.deno;

/** Reports whether other code, such as a tracer or a mock, sees the requests that go through an agent. */
export function isHooked(secure: boolean, agent: http.Agent): boolean {
  const plain =
    onNode &&
    isPlainModule(secure ? https : http) &&
    isPlainAgent(agent) &&
    (!secure || isPlainAgent(http.Agent.prototype)) && // the methods of https.Agent call these
    isPlainRequest(http.ClientRequest.prototype);
  return !plain || channels.some((one) => one.hasSubscribers);
}
