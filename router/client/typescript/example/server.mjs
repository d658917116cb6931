// Serves the page, signs users in and gives them sessions. The real token never leaves this process,
// and no note passes through it. router/docs/browsers.md says how to run it.
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { Client } from "lockstep-client";

const { LOCKSTEP_SERVER, LOCKSTEP_TOKEN, PORT = "3000", SESSION_MS = "600000" } = process.env;
const servers = LOCKSTEP_SERVER ?? "127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402";
const client = new Client({ servers, token: LOCKSTEP_TOKEN });

// YOUR SIGN-IN PROVIDER GOES HERE. This one has no passwords: anybody can be Ann or Bob.
const people = [
  { user: "ann", tenant: "acme" },
  { user: "bob", tenant: "bolt" },
];
const personNamed = (name) => people.find(({ user }) => user === name);
const signedIn = (headers) => personNamed(/(?:^|; )user=(\w+)/.exec(headers.cookie ?? "")?.[1]);

/** An unknown name signs out. */
function signIn(name) {
  const cookie = `user=${personNamed(name)?.user ?? ""}; Path=/; HttpOnly; SameSite=Strict`;
  return [303, "text/plain", "", { location: "/", "set-cookie": cookie }];
}
// End of the sign-in.

const json = (status, value) => [status, "application/json", JSON.stringify(value)];
const types = { html: "text/html", css: "text/css", js: "text/javascript" };
const pages = new Map([
  ["/", "index.html"],
  ["/app.js", "app.js"],
  ["/style.css", "style.css"],
]);

async function answer({ method, url, headers }) {
  // Otherwise any site could point its own name at this address and ask for a session.
  if (headers.host !== `127.0.0.1:${server.address().port}`) return [403, "text/plain", "Use the address 127.0.0.1."];
  const person = signedIn(headers);
  if (method === "POST" && url.startsWith("/sign-in/")) return signIn(url.slice("/sign-in/".length));
  if (method === "POST" && url === "/session") {
    if (!person) return json(401, {});
    const { token } = await client.session({ role: "member", user: person.user, expires: Number(SESSION_MS) });
    return json(200, { token, user: person.user });
  }
  if (url === "/me") return json(200, { servers, ...person });
  const file = /^\/dist\/[\w-]+\.js$/.test(url) ? `..${url}` : pages.get(url);
  if (!file) return [404, "text/plain", "There is no such page."];
  return [200, types[file.split(".").at(-1)], await readFile(new URL(file, import.meta.url))];
}

const server = createServer(async (request, response) => {
  const [status, type, body, headers] = await answer(request).catch((error) => {
    console.error(error.message);
    return [500, "text/plain", "The server failed. Its log says why."];
  });
  response.writeHead(status, { "content-type": `${type}; charset=utf-8`, "cache-control": "no-store", ...headers });
  response.end(body);
});
server.listen(Number(PORT), "127.0.0.1", () => console.log(`http://127.0.0.1:${server.address().port}`));
