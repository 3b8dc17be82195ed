// Applies the changes of docs/objects/shards.md to the chat, and runs it.
import assert from "node:assert/strict";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import { WebSocket } from "ws";
import { ROOT, readText } from "../support/checkout.js";
import { blocksOf, patched } from "../support/document-examples.js";
import { exampleProject } from "../support/example-project.js";
import { start } from "../support/process.js";
import { until } from "../support/until.js";

const DOCUMENT = "docs/objects/shards.md";
const IDS = [1, 2, 3, 4, 5];

test("docs/objects/shards.md can be followed: the chat on five nodes, the page, and threads", async (t) => {
  const chat = await exampleProject(t, "chat", [...IDS, ...IDS.map((id) => 20 + id)]);
  const [shards, threads] = blocksOf(DOCUMENT, "diff");
  const page = blocksOf(DOCUMENT, "ts")[0]!.replace("7020", String(chat.port + 20));
  const server = patched(readText("examples/chat/server.ts"), shards!) + page;
  const talk = async (id: number, room: string, line: string) => {
    const socket = new WebSocket(`ws://127.0.0.1:${chat.port + 10 + id}/${room}`);
    let lines: string[] = [];
    socket.on("message", (data) => {
      lines = JSON.parse(String(data)).lines ?? lines;
    });
    await once(socket, "open");
    socket.send(JSON.stringify({ once: line, line }));
    await until(() => lines.includes(line));
    socket.close();
    return lines;
  };
  const rooms = [..."abcdefghijkl"];
  chat.write("server.ts", server);
  for (const id of IDS) chat.launch(id);
  await chat.allSay("open");
  for (const room of rooms) await talk(1, room, "one");
  await chat.kill(1, "SIGKILL");
  for (const room of rooms) assert.deepEqual(await talk(5, room, "two"), ["one", "two"]);
  assert.match(await (await fetch(`http://127.0.0.1:${chat.port + 22}`)).text(), /<th>1 .*>down/);

  chat.write("server.ts", patched(server, threads!));
  chat.launch(1);
  await chat.allSay("open");
  for (const room of rooms) assert.deepEqual(await talk(1, room, "three"), ["one", "two", "three"]);
  const settings =
    "--strict --module nodenext --noEmit --allowImportingTsExtensions --types node --skipLibCheck server.ts";
  await start(process.execPath, [join(ROOT, "node_modules/typescript/bin/tsc"), ...settings.split(" ")], {
    cwd: chat.folder,
  }).succeeded();
});
