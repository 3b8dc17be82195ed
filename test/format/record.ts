// Creates `test/golden/format/release-<version>`: small data directories written by this version, which later versions
// must be able to open completely, with their contents and the machines' answers to every command. Run it once for each
// release, with that release's build and a Node.js that has `node:sqlite`, as root and with FUSE:
//   node dist/test/format/record.js VERSION

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, op } from "../../src/client/index.js";
import { createReplica } from "../../src/index.js";
import {
  bytes,
  compact,
  compare,
  del,
  put,
  putRequest,
  range,
  txn,
} from "../../src/server/kv/requests/requests-for-tests.js";
import type { TestClient } from "../../src/sql/hrana/client-for-tests.js";
import { PROGRAM } from "../support/checkout.js";
import { freePort, freePorts } from "../support/free-port.js";
import { addUser, enableAuth, ROOT } from "../support/gateway-calls.js";
import { startSynod } from "../support/process.js";
import { type Launch, RealCluster } from "../support/real-cluster.js";
import { until } from "../support/until.js";
import { assertOmitsFreePages } from "./free-pages.js";
import { packDirectory, unpackDirectory } from "./packed-directory.js";
import { recordVolume } from "./record-volume.js";
import { openDatabase } from "./released-database.js";
import { BLOCKED, MAIL_CLUSTERS, openMail } from "./released-mail.js";
import {
  APP,
  type Expected,
  jobs,
  kvMachine,
  kvState,
  type LedgerCommand,
  ledger,
  ONE,
  type Outcomes,
  released,
  settingsOf,
  shown,
  startMembers,
  TOKEN,
} from "./released-members.js";
import { openNotes } from "./released-notes.js";
import { openOrders } from "./released-orders.js";
import { openPages } from "./released-pages.js";
import { openRival } from "./released-rivals.js";
import { openShop } from "./released-shop.js";
import { NODE_IDS, openWallets, WALLET_CLUSTERS, WALLET_KEYS } from "./released-wallets.js";

const [version] = process.argv.slice(2);
assert.ok(version !== undefined, "name the version of this release");
const RELEASED = released(version);
const LONG_KEY = `long/${"k".repeat(2000)}`;

function kvCommands() {
  const first = Array.from({ length: 40 }, (_, i) => put(`key-${i % 25}`, `value ${i}`));
  const aIsOne = compare("a", { target: 3, value: bytes("1") });
  return [
    ...first,
    put("a", "1"),
    put("a", "2", { prevKv: true }),
    put("\x00\xff\x80", "\x00\x01\xfe"),
    put(LONG_KEY, "x".repeat(500)),
    put("a", "", { ignoreValue: true }),
    put("missing", "", { ignoreValue: true }),
    put("leased", "1", { lease: 12345n }),
    put("", "no key"),
    del("key-3"),
    del("key-3"),
    del("key-1", "key-2", true),
    txn([aIsOne], [{ requestPut: putRequest("t", "then") }], [{ requestPut: putRequest("t", "else") }]),
    txn(
      [],
      [
        { requestPut: putRequest("t", "2", { prevKv: true }) },
        { requestRange: range("key-2", { rangeEnd: "key-3" }) },
        { requestDeleteRange: { key: bytes("key-7"), rangeEnd: bytes(""), prevKv: true } },
        {
          requestTxn: { compare: [aIsOne], success: [], failure: [{ requestPut: putRequest("u", "inner") }] },
        },
      ],
    ),
    txn([], [{ requestPut: putRequest("twice", "1") }, { requestPut: putRequest("twice", "2") }]),
    txn([], [{ requestPut: putRequest("v", "1") }, { requestRange: range("v", { revision: 9999 }) }]),
    compact(30),
    compact(20),
    compact(9999),
    put("last", "of all"),
  ];
}

const LEDGER_COMMANDS: readonly LedgerCommand[] = [
  { do: "add", amount: 2 },
  { do: "add", amount: 0.1 },
  { do: "add", amount: -0 },
  { do: "add", amount: Number.NaN },
  { do: "keep", as: "undefined" },
  { do: "keep", as: "list", value: [undefined, Number.NaN, new Date(0), new Map([[1, 2]]), () => 1] },
  {
    do: "keep",
    as: "object",
    value: { gone: undefined, at: new Date(1e12), text: "ü \ud83d\ude42 \ud800 \u2028" },
  },
  {
    do: "keep",
    as: "object",
    value: JSON.parse('{"__proto__": {"a": 1}, "constructor": 2, "10": 3, "9": 4}'),
  },
  { do: "refuse" },
  { do: "refuse too late" },
  { do: "nothing" },
  { do: "divide" },
  { do: "date" },
  { do: "give all" },
  { do: "unheard of" } as unknown as LedgerCommand,
  { do: "add", amount: 1 },
];

/** A single member, with commands of every kind for keys, including refused ones. */
async function recordAlone(scratch: string): Promise<void> {
  const directory = join(scratch, "alone");
  const outcomes: Outcomes = [];
  const [member] = await startMembers({
    members: ONE,
    directories: [directory],
    machine: (path) => kvMachine(path, true, outcomes),
  });
  for (const command of kvCommands()) await member!.propose(command);
  const state = await kvState(member!);
  await member!.close();
  packDirectory(directory, join(RELEASED, "alone"));
  save("alone", { outcomes, state });
}

/** Real `synod serve` processes. Those with the ids 1 to 3 found the cluster, and 4 can join it. */
async function servers(scratch: string, name: string, launch: Launch = {}) {
  const cluster = await RealCluster.create(3, { parent: scratch, spares: 1, ...launch });
  const address = (id: number) => new URL(cluster.peerUrl(id - 1)).host;
  const endpoint = (id: number) => cluster.endpoint(id - 1);
  await Promise.all([0, 1, 2].map((i) => cluster.launch(i).line("ready")));
  const synod = (...args: string[]) =>
    execFileSync(process.execPath, [PROGRAM, ...args, "--endpoints", endpoint(1)], { encoding: "utf8" });
  const stop = async (id: number, signal: NodeJS.Signals, newId = id) => {
    await cluster.signal(id - 1, signal);
    packDirectory(cluster.dataDir(id - 1), join(RELEASED, name, `${newId}`));
  };
  return { cluster, address, endpoint, synod, stop };
}

/** Saves what this release finds in the packed directories, when its members execute their logs from the start. */
async function saveCluster(scratch: string, name: string, members: { id: number; address: string }[]) {
  const outcomes: Outcomes = [];
  const directories = members.map(({ id }) => {
    const directory = join(scratch, `${name}-again`, `${id}`);
    unpackDirectory(join(RELEASED, name, `${id}`), directory);
    rmSync(join(directory, "store"), { recursive: true, force: true });
    return directory;
  });
  const machine = (path: string) => kvMachine(path, false, path === directories[0] ? outcomes : []);
  const replicas = await startMembers({ members, directories, machine });
  save(name, {
    outcomes,
    state: await kvState(replicas[0]!),
    settings: await settingsOf(replicas[0]!),
    members: replicas[0]!.members(),
  });
  await Promise.all(replicas.map((replica) => replica.close()));
}

/** Leases, sessions, history and compaction, in a cluster whose third member was replaced; and its backup. */
async function recordCluster(scratch: string): Promise<void> {
  const { cluster, address, endpoint, synod, stop } = await servers(scratch, "cluster");
  const grant = (ttl: number) => BigInt(`0x${synod("lease", "grant", `${ttl}`).split(" ")[1]}`);
  const held = grant(3600);
  const revoked = grant(7200);
  grant(86_400);
  const client = connect({ endpoints: endpoint(1) });
  for (let i = 0; i < 12; i += 1) await client.put(`key-${i % 5}`, `value ${i}`);
  await client.put("leased/a", "1", { lease: held });
  await client.put("leased/b", "2", { lease: held });
  await client.put("leased/gone", "3", { lease: revoked });
  await client.put("leased/expired", "4", { lease: grant(2) });
  for await (const _ of client.watch("leased/expired", { startRevision: 1, type: "delete" })) break;
  await client.compact(8);

  const replacing = startSynod([
    "member",
    "replace",
    "replica-3",
    `--peer-urls=http://${address(4)}`,
    "--endpoints",
    endpoint(1),
  ]);
  await replacing.line("Member ");
  const flags = [
    "--initial-cluster",
    cluster.initialCluster([0, 1, 3]),
    "--initial-cluster-state",
    "existing",
  ];
  await cluster.launch(3, { flags }).line("ready");
  assert.equal(await replacing.ended, 0);
  await cluster.members[2]!.running!.ended;

  await client.revokeLease(revoked);
  await client
    .txn()
    .do(op.delete("key-3"), op.put("key-4", "leased later", { lease: held }))
    .commit();
  client.close();
  // Its session keeps the answer, because no later write confirms it.
  const last = connect({ endpoints: endpoint(4) });
  await last.put("key-0", "last of all", { prevKv: true });
  last.close();
  synod("get", "key-0");
  synod("snapshot", "save", join(RELEASED, "cluster.backup"));
  await stop(2, "SIGKILL");
  await Promise.all([stop(1, "SIGTERM"), stop(4, "SIGTERM")]);
  await saveCluster(
    scratch,
    "cluster",
    [1, 2, 4].map((id) => ({ id, address: address(id) })),
  );
}

/** Member 2 is down during the last writes, so only member 1 and the witness have them. */
async function recordWitness(scratch: string): Promise<void> {
  const { address, endpoint, stop } = await servers(scratch, "witness", {
    flags: ["--witness", "replica-3"],
  });
  const client = connect({ endpoints: endpoint(1) });
  for (let i = 0; i < 5; i += 1) await client.put(`both-${i % 3}`, `value ${i}`);
  await stop(2, "SIGTERM");
  for (let i = 0; i < 5; i += 1) await client.put(`witnessed-${i % 3}`, `value ${i}`);
  client.close();
  await Promise.all([stop(1, "SIGKILL"), stop(3, "SIGKILL")]);
  await saveCluster(
    scratch,
    "witness",
    [1, 2, 3].map((id) => ({ id, address: address(id) })),
  );
}

/**
 * Users, a quota, packs, a leader lease and a priority, in a cluster that was formed by discovery and has taken back a
 * member without its disk; and its backup.
 */
async function recordSecured(scratch: string): Promise<void> {
  const { cluster, address, endpoint, synod, stop } = await servers(scratch, "secured", {
    discovers: true,
    env: { SYNOD_PEER_SECRET: "a secret that only the members know" },
    flags: ["--quota-backend-bytes", "200000"],
  });
  synod("leader", "lease", "400ms");
  synod("leader", "priority", "replica-2", "5");
  synod("limits", "set", "max-txn-ops", "60");
  await addUser(endpoint(1), APP, "app/");
  await enableAuth(endpoint(1));
  const asRoot = ["--user", `${ROOT.name}:${ROOT.password}`];
  const client = connect({ endpoints: endpoint(1), auth: { username: APP.name, password: APP.password } });
  // Small records that follow each other share packs, and a compaction leaves some of those half empty.
  const putMany = (round: string, every: number) =>
    client
      .txn()
      .do(...Array.from({ length: 60 / every }, (_, i) => op.put(`app/${i * every}`, `${round} ${i}`)))
      .commit();
  await putMany("first", 1);
  await client.put("app/large", "x".repeat(5000));
  await putMany("second", 2);
  await client.delete({ prefix: "app/1" });
  await putMany("third", 3);
  synod("compaction", "5", "--physical", ...asRoot);

  await cluster.signal(2, "SIGKILL");
  rmSync(cluster.dataDir(2), { recursive: true });
  await cluster.restart(2);
  // The list has three members again, and none of them is a learner.
  await until(() => /^(.*, false\n){3}$/.test(synod("member", "list", ...asRoot)));
  await putMany("fourth", 5);
  client.close();
  synod("snapshot", "save", join(RELEASED, "secured.backup"), ...asRoot);
  await stop(2, "SIGKILL");
  await Promise.all([stop(1, "SIGTERM"), stop(3, "SIGTERM", 4)]);
  await saveCluster(
    scratch,
    "secured",
    [1, 2, 4].map((id) => ({ id, address: address(Math.min(id, 3)) })),
  );
}

/** An SQLite machine with commands from before and after a migration; and its backup. */
async function recordShop(scratch: string): Promise<void> {
  const dataDir = join(scratch, "shop");
  const first = await openShop(dataDir, 1);
  for (const item of ["tea", "ü \u{1f642}", "cake"]) await first.commands.order(item);
  await assert.rejects(first.commands.order(""), /CHECK constraint failed/);
  await first.close();
  const second = await openShop(dataDir, 2);
  await until(async () => (await second.queries.all()).version === 2);
  await second.commands.ship(2);
  await second.commands.order("milk");
  await writeFile(join(RELEASED, "shop.backup"), (await second.snapshot()).pieces);
  save("shop", { outcomes: [], state: [JSON.stringify(await second.queries.all())] });
  await second.close();
  packDirectory(dataDir, join(RELEASED, "shop"));
}

/** The same for a Drizzle machine, whose migration rebuilds a table. */
async function recordNotes(scratch: string): Promise<void> {
  const dataDir = join(scratch, "notes");
  const first = await openNotes(dataDir, 1);
  for (const name of ["ann", "bob"]) await first.commands.write(await first.commands.join(name));
  await assert.rejects(first.commands.write(99), /FOREIGN KEY constraint failed/);
  await first.close();
  const second = await openNotes(dataDir, 2);
  await until(async () => (await second.queries.all()).version === 2);
  await second.commands.write(await second.commands.join("cem"));
  await writeFile(join(RELEASED, "notes.backup"), (await second.snapshot()).pieces);
  save("notes", { outcomes: [], state: [JSON.stringify(await second.queries.all())] });
  await second.close();
  packDirectory(dataDir, join(RELEASED, "notes"));
}

/** Objects with alarms, results of calls with `once`, and effects that are still pending; and their backup. */
async function recordWallets(scratch: string, name: string, shards: number): Promise<void> {
  const folder = join(scratch, name);
  const receipts = new Set<string>();
  const cluster = await openWallets({
    folder,
    shards,
    sendReceipt(receipt) {
      receipts.add(JSON.stringify(receipt));
      throw new Error("the mail server is down");
    },
  });
  const { wallet } = cluster;
  for (const [i, key] of WALLET_KEYS.entries()) {
    await wallet.get(key).commands.deposit(100 + i, { once: "first" });
    await assert.rejects(wallet.get(key).commands.deposit(0, { once: "refused" }), /must be positive/);
    await wallet.get(key).commands.deposit(1);
  }
  await wallet.get("closed").commands.deposit(5);
  await wallet.get("closed").commands.close();
  await until(() => receipts.size === 2 * WALLET_KEYS.length + 1);
  await writeFile(join(RELEASED, `${name}.backup`), (await cluster.nodes[0]!.snapshot()).pieces);
  save(name, { outcomes: [...receipts].sort(), state: await cluster.money() });
  await cluster.close();
  for (const id of NODE_IDS) packDirectory(join(folder, `${id}`), join(RELEASED, name, `${id}`));
}

/** Packs with outdated and removed records, messages that wait behind a refusal, and their backup. */
async function recordMail(scratch: string, name: string, shards: number): Promise<void> {
  const folder = join(scratch, name);
  const keys = Array.from({ length: 90 }, (_, i) => `box ${i}`);
  const first = await openMail({ folder, shards, hasBug: true });
  await Promise.all(keys.map((key) => first.mailbox.get(key).commands.receive(`to ${key}`.padEnd(80, "."))));
  await first.close();

  const second = await openMail({ folder, shards, hasBug: true });
  const { mailbox } = second;
  for (const key of keys.slice(0, 10)) await mailbox.get(key).commands.close();
  for (const to of keys.slice(10, 30)) await mailbox.get("box 30").commands.post({ to, text: "delivered" });
  await mailbox.get(BLOCKED).commands.post({ to: "box 31", text: "" });
  await until(() => second.faults.some((text) => text.includes("a bug")));
  for (const text of ["first", "ü \u{1f642}", "", "last"])
    await mailbox.get("box 32").commands.post({ to: BLOCKED, text });
  await until(async () => String(await second.waiting()) === String(Array(5).fill(BLOCKED)));
  await writeFile(join(RELEASED, `${name}.backup`), (await second.node.snapshot()).pieces);
  await second.close();
  for (const id of NODE_IDS) packDirectory(join(folder, `${id}`), join(RELEASED, name, `${id}`));

  const fixed = await openMail({ folder, shards, hasBug: false });
  await until(async () => (await fixed.mailbox.get("box 32").queries.letters()).length === 2);
  await until(async () => (await fixed.waiting()).length === 0);
  save(name, { outcomes: [], state: await fixed.letters() });
  await fixed.close();
}

/** An effect that has acted on a refusal, and an alarm that is set aside. In the backup it has timed out once. */
async function recordOrders(scratch: string): Promise<void> {
  const dataDir = join(scratch, "orders");
  const { node, order, faults } = await openOrders({ dataDir, hasBugs: true });
  await order.get("declined").commands.place();
  await until(() => faults.some((text) => text.includes("the card is declined")));
  await order.get("slow").commands.planReport();
  await until(() => faults.some((text) => text.includes("the alarm report")));
  await writeFile(join(RELEASED, "orders.backup"), (await node.snapshot()).pieces);
  await until(() => faults.some((text) => text.includes("set aside")));
  await node.close();
  packDirectory(dataDir, join(RELEASED, "orders"));
}

async function fillDatabase(client: TestClient): Promise<void> {
  await client.script(`
    CREATE TABLE shelves (id INTEGER PRIMARY KEY, name TEXT UNIQUE);
    CREATE TABLE things (id INTEGER PRIMARY KEY AUTOINCREMENT, shelf REFERENCES shelves ON DELETE CASCADE, value,
      at DEFAULT CURRENT_TIMESTAMP, token DEFAULT (hex(randomblob(8))));
    INSERT INTO shelves (name) VALUES ('kept'), ('removed');
    PRAGMA user_version = 7`);
  for (const value of [null, 5n, -(2n ** 63n), 0.1, "ü \u{1f642}", Uint8Array.of(0, 255)])
    await client.execute({
      sql: "INSERT INTO things (shelf, value) SELECT id, ? FROM shelves",
      args: [value],
    });
  const transaction = await client.begin();
  await transaction.execute("INSERT INTO shelves (name) VALUES ('later')");
  await transaction.execute("INSERT INTO things (shelf, value) VALUES (last_insert_rowid(), random())");
  await assert.rejects(
    transaction.execute("INSERT OR FAIL INTO shelves (name) VALUES ('half'), ('kept')"),
    /UNIQUE/,
  );
  for (const sql of ["SAVEPOINT a", "DELETE FROM things", "ROLLBACK TO a", "RELEASE a", "COMMIT"])
    await transaction.execute(sql);
  await transaction.close();
  await client.batch(
    [
      "CREATE TABLE rebuilt (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE)",
      "INSERT INTO rebuilt SELECT * FROM shelves",
      "DROP TABLE shelves",
      "ALTER TABLE rebuilt RENAME TO shelves",
      "ALTER TABLE things ADD COLUMN note TEXT DEFAULT 'none'",
    ],
    false,
  );
  await client.execute("DELETE FROM shelves WHERE name = 'removed'");
}

/** `createDatabase`, with every kind of step and of value in its log; and its backup. */
async function recordDatabase(scratch: string): Promise<void> {
  const dataDir = join(scratch, "database");
  const { database, client, content } = await openDatabase(dataDir);
  await fillDatabase(client);
  await writeFile(join(RELEASED, "database.backup"), (await database.snapshot()).pieces);
  save("database", { outcomes: [], state: await content() });
  await database.close();
  packDirectory(dataDir, join(RELEASED, "database"));
}

/** `openDatabase`, with pieces, vectors and free pages: running, stopped, its backup and its log archive. */
async function recordPages(scratch: string): Promise<void> {
  const folder = join(scratch, "pages");
  const dataDir = join(folder, "data");
  const to = join(folder, "backups");
  const history = () =>
    spawnSync(process.execPath, [PROGRAM, "snapshot", "history", to, "--since", "1h"], { encoding: "utf8" });
  const { database, client, content } = await openPages({ dataDir, backups: { to, logEveryMs: 1000 } });
  await until(
    () => history().status === 0,
    () => history().stderr,
    { everyMs: 1000 },
  );
  await fillDatabase(client);
  await client.execute("CREATE TABLE files (body)");
  await client.execute("INSERT INTO files VALUES (printf('%.*c', 2500000, 'x') || 'the end')");
  await client.script(`
    CREATE TABLE places (id INTEGER PRIMARY KEY, at F32_BLOB(2) CHECK (vector_distance_l2(at, '[0, 0]') < 100));
    CREATE INDEX nearest ON places (vector_distance_l2(at, '[0, 0]'));
    INSERT INTO places (at) VALUES (vector32('[3, 4]')), (vector32('[0.5, -1]'))`);
  await client.script("CREATE TABLE dropped AS SELECT printf('%.*c', 200000, 'y'); DROP TABLE dropped");
  await client.execute("CREATE TABLE farewell (word)");
  await client.execute("INSERT INTO farewell VALUES ('bye')");
  cpSync(dataDir, join(folder, "running"), { recursive: true });
  await until(
    () => history().stdout.includes("farewell"),
    () => history().stdout,
    { everyMs: 1000 },
  );
  await writeFile(join(folder, "backup"), (await database.snapshot()).pieces);
  assertOmitsFreePages(join(folder, "backup"));
  save("pages", { outcomes: [], state: await content() });
  await database.close();
  packDirectory(folder, join(RELEASED, "pages"));
}

/** A snapshot, and a log that goes on after it. */
async function recordJobs(scratch: string): Promise<void> {
  const dataDir = join(scratch, "jobs");
  const listen = `127.0.0.1:${await freePort()}`;
  const replica = createReplica({
    id: 1,
    members: { 1: ONE[0]!.address },
    listen,
    token: TOKEN,
    dataDir,
    machine: jobs,
  });
  const work = async (round: string) => {
    for (const name of ["a", "b", "c"]) await replica.commands.add(`${round} ${name}`);
    await replica.commands.claim(`${round} b`);
    await assert.rejects(replica.commands.claim("missing"), /no job missing/);
  };
  await work("finished");
  await replica.commands.finishAll();
  await work("in the snapshot");
  for await (const _ of (await replica.snapshot()).pieces);
  await work("in the log");
  save("jobs", { outcomes: [], state: [shown(await replica.queries.all())] });
  await replica.close();
  packDirectory(dataDir, join(RELEASED, "jobs"));
}

/** A replica that has found another cluster on its list for discovery. */
async function recordRivals(scratch: string): Promise<void> {
  const port = await freePorts([0, 1, 2]);
  const hosts = [0, 1, 2].map((i) => `127.0.0.1:${port + i}`);
  const directories = ["rivals", "rivals-other"].map((name) => join(scratch, name));
  for (const [i, dataDir] of directories.entries()) {
    const founder = createReplica({ id: 1, members: { 1: hosts[i]! }, dataDir, machine: jobs });
    await founder.ready();
    await founder.close();
  }
  const replicas = directories.map((dataDir, i) => openRival(dataDir, hosts, i));
  await until(() => existsSync(join(directories[0]!, "rivals")));
  await Promise.all(replicas.map((replica) => replica.close()));
  packDirectory(directories[0]!, join(RELEASED, "rivals"));
  save("rivals", { outcomes: [], state: [`n1 (${hosts[1]})`] });
}

async function recordLedger(scratch: string, name: string, snapshotBytes: number): Promise<void> {
  const outcomes: Outcomes = [];
  const directory = join(scratch, name);
  const [replica] = await startMembers({
    members: ONE,
    directories: [directory],
    machine: () => ledger(outcomes),
    snapshotBytes,
  });
  // Twice, so that the snapshots contain the results of the first round.
  for (const command of [...LEDGER_COMMANDS, ...LEDGER_COMMANDS])
    await replica!.propose(command).catch(() => {});
  await replica!.close();
  packDirectory(directory, join(RELEASED, name));
  // What a restart makes of it. That may differ from before, for example because a snapshot has no dates.
  const again: Outcomes = [];
  const [restarted] = await startMembers({
    members: ONE,
    directories: [directory],
    machine: () => ledger(again),
  });
  save(name, { outcomes: again, state: [await restarted!.read("all")] });
  await restarted!.close();
}

function save(name: string, expected: Expected): void {
  writeFileSync(join(RELEASED, `${name}.json`), `${JSON.stringify(expected, null, 1)}\n`);
}

const scratch = mkdtempSync(join(tmpdir(), "synod-record-"));
mkdirSync(RELEASED);
await recordAlone(scratch);
await recordCluster(scratch);
await recordWitness(scratch);
await recordSecured(scratch);
await recordShop(scratch);
await recordNotes(scratch);
for (const [name, shards] of Object.entries(WALLET_CLUSTERS)) await recordWallets(scratch, name, shards);
for (const [name, shards] of Object.entries(MAIL_CLUSTERS)) await recordMail(scratch, name, shards);
await recordOrders(scratch);
await recordDatabase(scratch);
await recordPages(scratch);
await recordVolume(join(RELEASED, "volume"));
await recordJobs(scratch);
await recordRivals(scratch);
await recordLedger(scratch, "ledger", 1 << 20);
await recordLedger(scratch, "ledger-snapshots", 100);
rmSync(scratch, { recursive: true });
