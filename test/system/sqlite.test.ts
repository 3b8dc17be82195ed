// The programs in the guide of `synod/sqlite`, as three processes each.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { plainDatabase } from "../../src/sqlite/machines-for-tests.js";
import { PROGRAM, ROOT } from "../support/checkout.js";
import { blocksOf, programsOf } from "../support/document-examples.js";
import { Example, IDS } from "../support/example.js";
import { followCurls, orderDuringFailover } from "../support/example-requests.js";
import { start } from "../support/process.js";
import { until } from "../support/until.js";

const GUIDE = "docs/other-sql/named-commands.md";

test("the guide's shop with idempotency keys has every order once, although the leader dies meanwhile", async (t) => {
  const name = "idempotent-shop.ts";
  const shop = await Example.prepare(t, name);
  shop.write(name, programsOf(GUIDE).get(name)!);
  for (const id of IDS) shop.launch(id);
  await orderDuringFailover(shop);
  const [order, retried] = await followCurls(shop, GUIDE, "## Retrying with idempotency keys");
  assert.deepEqual(retried, order);
});

test("docs/other-sql/named-commands.md can be followed to the end: the shop, its tests, an upgrade, a backup", async (t) => {
  const shop = await Example.prepare(t, "server.ts");
  const programs = programsOf(GUIDE);
  for (const [name, text] of programs) shop.write(name, text);
  const node = (...args: string[]) =>
    start(process.execPath, args, { cwd: shop.folder, env: { NODE_TEST_CONTEXT: undefined } }).succeeded();
  const commands = blocksOf(GUIDE, "sh").join("").split("\n");
  const curls = commands.flatMap((line) => {
    const [, body, id, path] = /^curl (?:-d (\S+) )?127\.0\.0\.1:701(\d)(\S+)$/.exec(line) ?? [];
    return id === undefined ? [] : () => shop.ask(Number(id), body ? "POST" : "GET", path!, body);
  });
  const [order, list, ship, backUp] = curls.map((curl) => async () => (await until(curl)).text);
  const tested = node("--test", "--test-reporter=tap");

  for (const id of IDS) shop.launch(id);
  await shop.allSay("listening");
  assert.equal(await order!(), "1\n");
  assert.match(await list!(), /^\[\{"id":1,"item":"tea","at":\d{13}\}\]\n$/);

  const changes = blocksOf(GUIDE, "diff").join("").trimEnd().split("\n");
  let server = programs.get("server.ts")!;
  let last = "";
  for (const line of changes) {
    const text = `${line.slice(1)}\n`;
    if (line.startsWith("+")) server = server.replace(last, () => last + text);
    assert.ok(server.includes(text), line);
    if (line.startsWith("-")) server = server.replace(text, "");
    else last = text;
  }
  shop.write("server.ts", server);
  for (const id of IDS) {
    await shop.kill(id, "SIGINT");
    shop.launch(id);
    await shop.allSay("listening");
    assert.equal(await order!(), `${id + 1}\n`);
    if (id < 3) assert.equal(await shop.ask(id, "POST", "/ship", "1"), null);
  }
  assert.equal(await ship!(), "true\n");
  assert.match(await list!(), /"id":2,[^}]*"shipped":null.*"id":1,[^}]*"shipped":"\d{4}-/);

  await backUp!();
  const extract = commands.find((line) => line.startsWith("synod "))!;
  await node(PROGRAM, ...extract.split(" ").slice(1));
  const db = plainDatabase(join(shop.folder, "shop.db"));
  assert.equal(db.prepare("SELECT * FROM orders").all().length, 4);
  db.close();

  const types = ["--types", "node", "--typeRoots", join(ROOT, "node_modules/@types"), "--skipLibCheck"];
  const settings = ["--strict", "--module", "nodenext", "--noEmit", "--allowImportingTsExtensions", ...types];
  await node(join(ROOT, "node_modules/typescript/bin/tsc"), ...settings, ...programs.keys());
  assert.match(await tested, /# pass 3\n# fail 0\n/);
});
