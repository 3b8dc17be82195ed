// Compiles and runs the code of docs/objects/quick-start.md, docs/objects/guide.md and docs/objects/inspecting.md.
// test/playground/chat.ts has the chat in browsers.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { ROOT, readText } from "../support/checkout.js";
import { blocksOf, programsOf } from "../support/document-examples.js";
import { IDS } from "../support/example.js";
import { exampleProject } from "../support/example-project.js";
import { freePorts } from "../support/free-port.js";
import { start } from "../support/process.js";

const QUICK_START = "docs/objects/quick-start.md";
const DOCUMENT = "docs/objects/guide.md";

const MORE_TESTS = `
import { test } from "node:test";
import { simulate, testCluster } from "synod/testing";
import { room as next } from "./next-room.ts";
import { order } from "./order.ts";
import { room } from "./room.ts";

test("the migration", () => simulate({
  objects: { room },
  commands: () => ({ type: "room", key: "a", call: { say: "hello" } }),
  upgrade: { objects: { room: next }, invariant: { room: (state) => state.topic === "" } },
  seeds: 2,
}));

// These mistakes do not compile.
type Refuses<Given, Wanted> = Given extends Wanted ? false : true;
type Command = import("synod/testing").ObjectCommand<{ room: typeof room }>;
true satisfies Refuses<{ type: "room"; key: "a"; call: { say: 1 } }, Command>;
true satisfies Refuses<{ type: "cart"; key: "a"; call: "expire" }, Command>;

test("the effect", async () => {
  await using world = await testCluster({ objects: { order } });
  for (const key of ["a", "b"]) await world.node(1).objects.order.get(key).commands.pay(250);
  await world.settled();
  world.crash(world.node(1).status().leader);
  while (world.history().split("an effect has run").length < 3) await world.sleep(1000);
});
`;

test("docs/objects/guide.md can be followed to the end: the chat, calls, an effect, a migration, tests, inspection", async (t) => {
  // It fails after it has stored a receipt, so each arrives again.
  const receipts = new Map<unknown, string>();
  const receiver = createServer((request, response) => {
    void text(request).then((body) => {
      const id = request.headers["idempotency-key"];
      if (receipts.has(id)) return response.end();
      receipts.set(id, body);
      return response.writeHead(503).end();
    });
  });
  const port = await freePorts([0]);
  await once(receiver.listen(port, "127.0.0.1"), "listening");
  t.after(() => receiver.close());

  const chat = await exampleProject(t, "chat");
  const node = (...args: string[]) =>
    start(process.execPath, args, { cwd: chat.folder, env: { NODE_TEST_CONTEXT: undefined } }).succeeded();
  const programs = new Map([...programsOf(QUICK_START), ...programsOf(DOCUMENT)]);
  const room = readText("examples/chat/room.ts");
  const server = readText("examples/chat/server.ts");
  const excerpt = blocksOf(QUICK_START, "ts").find((block) => !block.startsWith("//"));
  const calls = blocksOf(DOCUMENT, "ts").filter((block) => !block.startsWith("//"));
  assert.equal(programs.get("room.ts"), room);
  assert.ok(server.includes(excerpt!));
  const [old, ...added] = blocksOf(DOCUMENT, "diff")[0]!.replace(/^[-+]/gm, "").split("\n");
  programs.set("next-room.ts", room.replace(old!, added.join("\n")));
  // The last call, a watch, never ends.
  const looks = blocksOf("docs/objects/inspecting.md", "ts");
  const all = calls.toSpliced(-1, 0, ...looks);
  programs.set("server.ts", server + all.join("")).set("more.test.ts", MORE_TESTS);
  for (const [name, program] of programs) chat.write(name, program.replace(":7020", `:${port}`));

  for (const id of IDS) chat.launch(id);
  await chat.allSay("lobby");
  await chat.allSay("{ pending: 0, failing: 0, oldestAt: null }");
  // Each node has said both, in some order.
  await Promise.any(
    [1, 2, 3].map((before) => {
      const lines = Array<string>(3).fill("'hello'").toSpliced(before, 0, "'only once'");
      return chat.allSay(`[ ${lines.join(", ")} ]`);
    }),
  );

  assert.match(await node("--test", "--test-reporter=tap"), /# pass 4\n# fail 0\n/);
  assert.deepEqual([...receipts.values()].sort(), ['{"key":"a","cents":250}', '{"key":"b","cents":250}']);
  const settings =
    "--strict --module nodenext --noEmit --allowImportingTsExtensions --types node --skipLibCheck";
  await node(join(ROOT, "node_modules/typescript/bin/tsc"), ...settings.split(" "), ...programs.keys());
});
