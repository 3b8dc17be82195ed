// Runs examples/wallets as docs/objects/messages.md says, and compiles and runs the other code of that page.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, readText } from "../support/checkout.js";
import { blocksOf, patched, programsOf } from "../support/document-examples.js";
import { IDS } from "../support/example.js";
import { exampleProject } from "../support/example-project.js";
import { start } from "../support/process.js";
import { followPage } from "../support/shell-page.js";
import { until } from "../support/until.js";

const DOCUMENT = "docs/objects/messages.md";
const SERVER = readText("examples/wallets/server.ts");
const FORMS = { "one shard": SERVER, threads: patched(SERVER, blocksOf(DOCUMENT, "diff")[0]!) };

const MISTAKES: [status: number, path: string, body: string, key?: string][] = [
  [400, "ann/deposit", "{"],
  [400, "ann/deposit", "null"],
  [400, "ann/deposit", '{"cents":-1}'],
  [400, "ann/deposit", '{"cents":1.5}'],
  [400, "ann/deposit", '{"cents":"1"}'],
  [400, "ann/deposit", '{"cents":1}', ""],
  [400, "ann/pay", '{"cents":1}'],
  [400, "ann/hold", '{"id":"x","cents":1,"ms":1e300}'],
  [400, "%00/deposit", '{"cents":1}'],
  [404, "ann/credit", '{"cents":1}'],
  [405, "ann", "{}"],
  [409, "ann/capture", '{"id":"x","to":"bob"}'],
  [413, "ann/deposit", " ".repeat(5000)],
];

for (const [form, server] of Object.entries(FORMS)) {
  test(`the wallets pay, refund, let holds expire and reject mistakes, with ${form}`, async (t) => {
    const wallets = await exampleProject(t, "wallets");
    wallets.write("server.ts", server);
    for (const id of IDS) wallets.launch(id);
    await wallets.allSay("listening");
    await followPage(t, wallets.onFreePorts(blocksOf(DOCUMENT, "sh")[1]!), {});

    const post = async (path: string, body: string, key = "key") => {
      const url = wallets.onFreePorts(`http://127.0.0.1:7012/wallets/${path}`);
      const response = await fetch(url, { method: "POST", headers: { "idempotency-key": key }, body });
      await response.text();
      return response.status;
    };
    const has = (key: string, cents: number) =>
      until(async () => {
        const answer = await wallets.ask(3, "GET", `/wallets/${key}`);
        return answer?.text.trim() === JSON.stringify({ cents, available: cents });
      });
    for (const [status, path, body, key] of MISTAKES)
      assert.equal(await post(path, body, key), status, `${path} ${body}`);
    assert.equal(await post("ann/pay", '{"to":"nobody","cents":20}'), 200);
    assert.equal(await post("bob/hold", '{"id":"x","cents":5,"ms":300}'), 200);
    await wallets.kill(1, "SIGKILL");
    await has("ann", 20);
    await has("bob", 85);
  });
}

const MORE_TESTS = `
import assert from "node:assert/strict";
import { test } from "node:test";
import { testCluster } from "synod/testing";
import { cart, shelf } from "./shop.ts";
import { topUp } from "./top-up.ts";
import { wallet } from "./transfer.ts";

test("a top-up and a transfer", async (t) => {
  t.mock.method(globalThis, "fetch", async () => new Response());
  await using world = await testCluster({ objects: { topUp, wallet } });
  const { objects } = world.node(1);
  await objects.topUp.get("ann").commands.start(100);
  while ((await objects.wallet.get("ann").queries.cents()) === 0) await world.sleep(100);
  await objects.wallet.get("ann").commands.pay({ to: "bob", cents: 30 });
  await world.settled();
  assert.equal(await objects.wallet.get("bob").queries.cents(), 30);
});

test("the shop", async () => {
  await using world = await testCluster({ objects: { cart, shelf } });
  const { commands, queries } = world.node(1).objects.cart.get("ann");
  await commands.add("vase");
  await commands.add("vase");
  await world.settled();
  assert.deepEqual(await queries.items(), ["vase"]);
});
`;

test("the programs of docs/objects/messages.md compile, and their tests pass", async (t) => {
  const wallets = await exampleProject(t, "wallets");
  const node = (...args: string[]) =>
    start(process.execPath, args, { cwd: wallets.folder, env: { NODE_TEST_CONTEXT: undefined } }).succeeded();
  const programs = programsOf(DOCUMENT).set("more.test.ts", MORE_TESTS).set("server.ts", FORMS.threads);
  for (const [name, program] of programs) wallets.write(name, program);
  assert.ok(readText("examples/wallets/wallet.test.ts").includes(blocksOf(DOCUMENT, "ts").at(-1)!));
  assert.match(await node("--test", "--test-reporter=tap"), /# pass 5\n# fail 0\n/);
  const settings =
    "--strict --module nodenext --noEmit --allowImportingTsExtensions --types node --skipLibCheck";
  await node(join(ROOT, "node_modules/typescript/bin/tsc"), ...settings.split(" "), ...programs.keys());
});
