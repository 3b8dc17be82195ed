// One node of the chat. Start three: node server.ts 1, 2 and 3. docs/objects/quick-start.md explains the rest.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createNode } from "synod/objects";
import { type WebSocket, WebSocketServer } from "ws";
import { room } from "./room.ts";

const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
const node = createNode({ id, members, dataDir: `data/chat-${id}`, objects: { room } });
node.on("leader", ({ leader }) => leader === id && console.log("leading"));
await node.ready({ signal: AbortSignal.timeout(60_000) });
void node.crashed.then((error) => Promise.reject(error)); // ends the process

async function serve(socket: WebSocket, key: string) {
  const left = new AbortController();
  socket.on("close", () => left.abort()).on("error", () => socket.terminate());
  const chat = node.objects.room.get(key);
  const send = (message: object) => new Promise((sent) => socket.send(JSON.stringify(message), sent));
  const receive = async (json: string) => {
    const { once, line } = JSON.parse(json);
    if (typeof line !== "string") throw new TypeError("a line must be text");
    await chat.commands.say(line, { once });
    await send({ done: once });
  };
  // After any error, the page tries the next node.
  socket.on("message", (data) => void receive(String(data)).catch(() => socket.close()));
  for await (const lines of chat.watch("lines", { signal: left.signal })) await send({ lines });
}

const page = readFileSync(new URL("index.html", import.meta.url));
const server = createServer((_, response) => response.setHeader("content-type", "text/html").end(page));
const sockets = new WebSocketServer({ server, maxPayload: 4096 });
sockets.on("connection", (socket, { url }) => void serve(socket, url!.slice(1)).catch(() => socket.close()));
server.listen(7010 + id, "127.0.0.1", () => console.log(`open http://127.0.0.1:${7010 + id}/lobby`));
