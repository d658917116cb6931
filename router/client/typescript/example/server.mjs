// Serves the page and hands out sessions that can only read. The real token never leaves this process.
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { Client } from "lockstep-client";

const { LOCKSTEP_SERVER, LOCKSTEP_TOKEN, PORT = "3000", SESSION_MS = "600000" } = process.env;
const servers = LOCKSTEP_SERVER ?? "127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402";
const client = new Client({ servers, token: LOCKSTEP_TOKEN });

const types = { html: "text/html", css: "text/css", js: "text/javascript" };
const pages = new Map([
  ["/", "index.html"],
  ["/app.js", "app.js"],
  ["/style.css", "style.css"],
]);

async function answer({ method, url, headers }) {
  // Otherwise any site could point its own name at this address and ask for a session.
  if (headers.host !== `127.0.0.1:${server.address().port}`) return [403, "text/plain", "Use the address 127.0.0.1."];
  if (method === "POST" && url === "/session") {
    // A real application checks here who has signed in, and chooses the role.
    const { token } = await client.session({ role: "reader", expires: Number(SESSION_MS) });
    return [200, "application/json", JSON.stringify({ token })];
  }
  if (url === "/servers") return [200, "application/json", JSON.stringify(servers)];
  const file = /^\/dist\/[\w-]+\.js$/.test(url) ? `..${url}` : pages.get(url);
  if (!file) return [404, "text/plain", "There is no such page."];
  return [200, types[file.split(".").at(-1)], await readFile(new URL(file, import.meta.url))];
}

const server = createServer(async (request, response) => {
  const [status, type, body] = await answer(request).catch((error) => {
    console.error(error.message);
    return [500, "text/plain", "The server failed. Its log says why."];
  });
  response.writeHead(status, { "content-type": `${type}; charset=utf-8`, "cache-control": "no-store" }).end(body);
});
server.listen(Number(PORT), "127.0.0.1", () => console.log(`http://127.0.0.1:${server.address().port}`));
