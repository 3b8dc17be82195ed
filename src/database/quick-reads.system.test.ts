// B3 with real threads and files: the program's thread reads without a pin, while the replica's thread overwrites,
// shortens and replaces the file.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "../../test/support/free-port.js";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { until } from "../../test/support/until.js";
import { FRAME_HEADER_BYTES } from "../library/wire/frame.js";
import { decodeHello } from "../library/wire/handshake.js";
import { TestClient } from "../sql/hrana/client-for-tests.js";
import { PAGE_SIZES } from "./blocks/sizes.js";
import { numbers } from "./cluster-for-tests.js";
import { openDatabase, type ReplicatedDatabase } from "./index.js";
import { QuickReads } from "./program/quick-reads.js";

const HOST = "127.0.0.1";
const READER = 3;
/** Each has a page of its own, and each commit counts up in all of them, so a mixture of two states shows. */
const ROWS = 12;
const READ = "SELECT count(*), min(n), max(n) FROM counters";
/** More than the log keeps for a replica that is away. */
const LONG_LOG_MB = 104;

/** Stands before the port of each replica, and can cut the reader off. */
class Links {
  readonly #ofReader = new Set<Socket>();
  #isCut = false;

  /** Resolves with the address that leads to `port`. */
  async before(t: TestContext, port: number): Promise<string> {
    const own = await freePort();
    const server = createServer({ noDelay: true }, (socket) => this.#relay(socket, port)).listen(own, HOST);
    t.after(() => void server.close());
    await once(server, "listening");
    return `${HOST}:${own}`;
  }

  async cutDuring(work: () => Promise<void>): Promise<void> {
    this.#isCut = true;
    for (const socket of this.#ofReader) socket.destroy();
    await work();
    this.#isCut = false;
  }

  #relay(caller: Socket, port: number): void {
    const callee = connect({ port, host: HOST, noDelay: true });
    // The replicas see a broken link, and dial again.
    const end = (): void => {
      caller.destroy();
      callee.destroy();
    };
    for (const socket of [caller, callee]) socket.on("error", end).on("close", end);
    caller.once("data", (bytes: Buffer) => {
      const first = decodeHello(bytes.subarray(FRAME_HEADER_BYTES));
      if (first.kind !== "hello" || ![first.hello.replica, first.hello.to].includes(READER)) return;
      if (this.#isCut) end();
      else this.#ofReader.add(caller);
    });
    caller.pipe(callee).pipe(caller);
  }
}

async function openCluster(t: TestContext, links: Links): Promise<ReplicatedDatabase[]> {
  const ports = [await freePort(), await freePort(), await freePort()];
  const members: Record<number, string> = {};
  for (const [i, port] of ports.entries()) members[i + 1] = await links.before(t, port);
  t.after(() => Promise.all(databases.map((database) => database.close())));
  const databases = ports.map((port, i) =>
    openDatabase({
      id: i + 1,
      members,
      listen: `${HOST}:${port}`,
      dataDir: join(scratchFolder(), "data"),
      maxAgeMs: 600_000,
      // The cut is reported.
      logger: { info() {}, warn() {}, error: (_fields, text) => t.diagnostic(text) },
    }),
  );
  await Promise.all(databases.map((database) => database.ready()));
  return databases;
}

function clientOf(database: ReplicatedDatabase): TestClient {
  return new TestClient(async (path, body) => {
    const response = await database.fetch(`http://synod${path}`, { method: "POST", body });
    return { status: response.status, body: await response.text() };
  });
}

/** The result tells how many reads the program's thread has answered by itself. */
function countQuickReads(t: TestContext): () => number {
  const { read } = QuickReads.prototype;
  let count = 0;
  QuickReads.prototype.read = async function (query, values) {
    const result = await read.call(this, query, values);
    if (result.outcome !== undefined) count += 1;
    return result;
  };
  t.after(() => {
    QuickReads.prototype.read = read;
  });
  return () => count;
}

test("quick reads see whole states, and never go back, beside saves, VACUUM and an installed snapshot", async (t) => {
  const links = new Links();
  const databases = await openCluster(t, links);
  const quickReads = countQuickReads(t);
  const writer = clientOf(databases[0]!);
  const reader = databases[READER - 1]!;
  await writer.script(`CREATE TABLE ballast (bytes); INSERT INTO ballast VALUES (zeroblob(100000));
    CREATE TABLE counters AS SELECT 0 AS n, zeroblob(3000) AS padding FROM ${numbers(ROWS)}`);
  await reader.catchUp();
  let written = 0;
  let least = 0;
  const countUp = async (): Promise<void> => {
    await writer.execute("UPDATE counters SET n = n + 1");
    written += 1;
  };
  const read = async (): Promise<void> => {
    const [count, lowest, highest] = (await clientOf(reader).rows(READ))[0]!.map(Number);
    assert.deepEqual([count, lowest], [ROWS, highest]);
    assert.ok(lowest! >= least, `commit ${lowest} is read after ${least}`);
    least = lowest!;
  };
  const readBeside = async (work: () => Promise<unknown>): Promise<void> => {
    let isOver = false;
    const keepReading = async (): Promise<void> => {
      for (; !isOver; await sleep(2)) await read();
    };
    const working = work().finally(() => {
      isOver = true;
    });
    await Promise.all([working, keepReading()]);
    await reader.catchUp();
    least = written;
    // Otherwise all of this could pass with the replica's thread answering every read.
    const before = quickReads();
    await until(() => read().then(() => quickReads() > before));
  };

  // The ballast pushes the counters out of the shared cache, so they are read from the file that is being saved.
  await readBeside(async () => {
    for (let save = 0; save < 2; save += 1) {
      for (let i = 0; i < 20; i += 1) await countUp();
      await writer.execute("UPDATE ballast SET bytes = randomblob(4500000)");
      await sleep(PAGE_SIZES.saveMs);
    }
  });

  // Each time, the counters move to other pages.
  await readBeside(async () => {
    for (const bytes of [10, 200_000, 10, 50_000, 10]) {
      await writer.script(`UPDATE ballast SET bytes = randomblob(${bytes}); VACUUM`);
      await countUp();
      await sleep(PAGE_SIZES.saveMs / 4);
    }
  });

  if (reader.status().role === "leader") await reader.transferLeadership(1);
  await links.cutDuring(async () => {
    for (let mb = 0; mb < LONG_LOG_MB; mb += 1)
      await writer.execute("UPDATE ballast SET bytes = randomblob(1 << 20)");
    await countUp();
    await read();
    assert.equal(least, written - 1);
    await until(() => databases.every((database) => database.status().logBytes < LONG_LOG_MB << 20));
  });
  await readBeside(() => until(() => countUp().then(() => reader.status().counters.snapshotsInstalled! > 0)));
});
