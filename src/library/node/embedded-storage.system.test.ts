// Backups of embedded replicas over real files: what they contain, how a new cluster starts from one, and that misuse
// is explained and changes nothing.
import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePorts } from "../../../test/support/free-port.js";
import { type CreateReplicaOptions, createReplica, type EmbeddedReplica, jsonMachine } from "../../index.js";

type Words = EmbeddedReplica<string, number, null, string[]>;
type Options = Partial<CreateReplicaOptions<string, number, null, string[]>>;

const words = () =>
  jsonMachine({
    initial: { words: [] as string[] },
    apply: (state, word: string) => state.words.push(word),
    query: (state, _query: null) => state.words,
  });

class Folder {
  readonly root: string;
  readonly members: Record<number, string>;
  readonly #replicas: Words[] = [];
  readonly faults: string[] = [];

  private constructor(root: string, members: Record<number, string>) {
    this.root = root;
    this.members = members;
  }

  static async make(t: TestContext, replicas: number): Promise<Folder> {
    const offsets = Array.from({ length: replicas }, (_, i) => i);
    const port = await freePorts(offsets);
    const members = Object.fromEntries(offsets.map((i) => [i + 1, `127.0.0.1:${port + i}`]));
    const folder = new Folder(await mkdtemp(join(tmpdir(), "synod-backup-")), members);
    t.after(async () => {
      await folder.closeAll();
      await rm(folder.root, { recursive: true });
    });
    return folder;
  }

  path(name: string): string {
    return join(this.root, name);
  }

  /** Starts replica `id` in its directory of the cluster called `name`. */
  start(id: number, name: string, options: Options = {}): Words {
    const dataDir = this.path(`${name}-${id}`);
    const replica = createReplica({ id, members: this.members, dataDir, machine: words(), ...options });
    replica.on("fault", ({ text }) => this.faults.push(text));
    this.#replicas.push(replica);
    return replica;
  }

  async closeAll(): Promise<void> {
    await Promise.all(this.#replicas.splice(0).map((replica) => replica.close()));
  }

  /** The path of a backup of a new cluster that has executed `said`. */
  async backUp(name: string, ...said: readonly string[]): Promise<string> {
    const all = Object.keys(this.members).map((id) => this.start(Number(id), name));
    for (const word of said) await all[0]!.propose(word);
    const { pieces, bytes } = await all[0]!.snapshot();
    const path = this.path(`${name}.backup`);
    await writeFile(path, pieces);
    assert.equal((await readFile(path)).length, bytes);
    await this.closeAll();
    return path;
  }
}

test("a new cluster starts from a backup, and its replicas can be started again with the same options", async (t) => {
  const folder = await Folder.make(t, 3);
  const restore = await folder.backUp("old", "a", "b");
  const startAll = () => [1, 2, 3].map((id) => folder.start(id, "new", { restore }));
  const all = startAll();
  assert.deepEqual(await all[0]!.read(null), ["a", "b"]);
  assert.equal(await all[1]!.propose("c"), 3);
  assert.ok(all[0]!.status().round > 1.7e10, "ballots are higher than those of the old cluster");
  await folder.closeAll();
  const again = startAll();
  assert.deepEqual(await again[2]!.read(null), ["a", "b", "c"]);
  await folder.closeAll();
  const old = [1, 2].map((id) => folder.start(id, "old"));
  assert.deepEqual(await old[0]!.read(null), ["a", "b"], "the old cluster is as it was");
  assert.ok(old[0]!.status().round < 100);
});

test("each call of snapshot has the commands before it, and a state that cannot be saved is named", async (t) => {
  const folder = await Folder.make(t, 1);
  const machine = jsonMachine({
    initial: { odd: null as unknown },
    apply: (state, isOdd: boolean) => {
      state.odd = isOdd ? () => {} : null;
    },
    query: (state, _query: null) => state.odd === null,
  });
  const dataDir = folder.path("odd");
  const replica = createReplica({ id: 1, members: folder.members, dataDir, machine });
  const slots: number[] = [];
  for (let i = 0; i < 4; i += 1) {
    await replica.propose(false);
    slots.push((await replica.snapshot()).slot);
  }
  assert.ok(slots.every((slot, i) => i === 0 || slot > slots[i - 1]!));
  assert.equal((await replica.snapshot()).slot, slots[3], "an unchanged state is not written again");
  await replica.propose(true);
  await assert.rejects(replica.snapshot(), {
    code: "UNAVAILABLE",
    message: /no snapshot of the state can be written now: state\.odd is a function/,
  });
  await replica.propose(false);
  assert.ok((await replica.snapshot()).slot > slots[3]!);
  await replica.close();
});

test("a directory with data is refused, and keeps its data", async (t) => {
  const folder = await Folder.make(t, 1);
  const first = await folder.backUp("first", "a");
  const second = await folder.backUp("second", "b");
  const refused = folder.start(1, "first", { restore: second });
  await assert.rejects(refused.ready(), {
    code: "DATA_DIRECTORY",
    message:
      /already has data of a replica .*: to restore .*second\.backup, give every replica a new, empty dataDir; to/,
  });
  const restored = folder.start(1, "third", { restore: first });
  assert.deepEqual(await restored.read(null), ["a"]);
  await folder.closeAll();
  await assert.rejects(folder.start(1, "third", { restore: second }).ready(), /already has data/);
  await folder.closeAll();
  assert.deepEqual(await folder.start(1, "first").read(null), ["a"]);
  assert.deepEqual(
    await folder.start(1, "third", { listen: `127.0.0.1:${await freePorts([0])}` }).read(null),
    ["a"],
  );
});

test("a file that is damaged, missing or something else is refused before anything is written", async (t) => {
  const folder = await Folder.make(t, 1);
  const backup = await folder.backUp("old", "a");
  const bytes = await readFile(backup);
  const flipped = Buffer.from(bytes);
  flipped[bytes.length - 20]! ^= 1;
  const cases: [string, Uint8Array | null, RegExp][] = [
    ["flipped", flipped, /flipped is damaged: use another copy/],
    ["short", bytes.subarray(0, -1), /short is truncated: it has \d+ of \d+ bytes/],
    ["long", Buffer.concat([bytes, bytes]), /long is longer than its content: .* synod snapshot restore/],
    ["text", Buffer.from("hello"), /text is not a backup, or is damaged/],
    ["missing", null, /the backup cannot be opened: ENOENT.*missing/],
  ];
  for (const [name, content, message] of cases) {
    const restore = folder.path(name);
    if (content !== null) await writeFile(restore, content);
    await assert.rejects(folder.start(1, "new", { restore }).ready(), { code: "BAD_BACKUP", message });
    await folder.closeAll();
  }
  assert.deepEqual(
    await folder.start(1, "new").read(null),
    [],
    "the directory can still be used for a new cluster",
  );
});

test("a backup of another kind of machine is refused, and the directory waits for the right one", async (t) => {
  const folder = await Folder.make(t, 1);
  const restore = await folder.backUp("old", "a");
  const picky = {
    ...words(),
    restore: () => Promise.reject(new Error("this is no picture")),
  };
  const refused = folder.start(1, "new", { restore, machine: picky });
  await assert.rejects(refused.ready(), {
    code: "BAD_BACKUP",
    message: /old\.backup does not contain a state of this state machine: this is no picture/,
  });
  await folder.closeAll();
  await assert.rejects(folder.start(1, "new").ready(), /a restore into this data directory is unfinished/);
  await folder.closeAll();
  assert.deepEqual(await folder.start(1, "new", { restore }).read(null), ["a"]);
});

test("a backup of another jsonMachine is recognized by the names in its state", async (t) => {
  const folder = await Folder.make(t, 1);
  const restore = await folder.backUp("old", "a");
  const members = folder.members;
  const machine = jsonMachine({ initial: { total: 0, count: 0 }, apply: () => {}, query: () => {} });
  const refused = createReplica({ id: 1, members, dataDir: folder.path("other"), machine, restore });
  await assert.rejects(refused.ready(), {
    code: "BAD_BACKUP",
    message:
      /old\.backup is of another state machine: its state has words, and the initial state here total, count/,
  });
  await refused.close();
});

test("a machine gets named commands through a backup, and a restored cluster accepts its leaders", async (t) => {
  const folder = await Folder.make(t, 1);
  const named = () =>
    jsonMachine({
      initial: { words: [] as string[] },
      commands: { add: (state, word: string) => state.words.push(word) },
      queries: { all: (state) => state.words },
    });
  let restore = await folder.backUp("old", "a");
  for (const [i, word] of ["b", "c"].entries()) {
    const dataDir = folder.path(`named-${i}`);
    const replica = createReplica({ id: 1, members: folder.members, dataDir, machine: named(), restore });
    const count = await new Promise((resolve, reject) => {
      replica.lead(async ({ ballot }) => {
        await replica.commands.add(word, { ballot }).then(resolve, reject);
      });
    });
    assert.equal(count, i + 2, "the ballot is higher than that of the old cluster's last leader");
    restore = folder.path(`named-${i}.backup`);
    await writeFile(restore, (await replica.snapshot()).pieces);
    await replica.close();
  }
});

test("a directory with votes is refused even if nothing else shows that its cluster has formed", async (t) => {
  const folder = await Folder.make(t, 2);
  await folder.start(1, "used").started();
  await folder.closeAll();
  const unformed = await readFile(folder.path("used-1/identity"));
  const restore = await folder.backUp("used", "a");
  await writeFile(folder.path("used-1/identity"), unformed);
  await rm(folder.path("used-1/genesis"));
  await assert.rejects(folder.start(1, "used", { restore }).started(), /already has data of a replica/);
});

test("a directory is refused if somebody has kept a copy of a file in it, although no cluster has formed", async (t) => {
  const folder = await Folder.make(t, 2);
  const restore = await folder.backUp("used", "a");
  await folder.start(1, "unformed").started();
  await folder.closeAll();
  await writeFile(folder.path("unformed-1/log-0000000001.bak"), "votes");
  await assert.rejects(folder.start(1, "unformed", { restore }).started(), /already has data of a replica/);
});

test("replicas that restored different files do not form a cluster, and say why", async (t) => {
  const folder = await Folder.make(t, 2);
  const files = [await folder.backUp("first", "a"), await folder.backUp("second", "a", "b")];
  const [one] = files.map((restore, i) => folder.start(i + 1, "new", { restore }));
  const told = new Promise((resolve) => one!.once("fault", resolve));
  await Promise.all([one!.started(), told]);
  assert.match(folder.faults.join("\n"), /its cluster id is .*the same backup or file in the option restore/);
  assert.equal(one!.status().role, "starting");
});
