// Runs applications of docs/volume/applications.md, with the settings that it names, while their owner is killed,
// paused and partitioned. It also follows that page's way to test an application.
import assert from "node:assert/strict";
import { subscribe } from "node:diagnostics_channel";
import { symlinkSync } from "node:fs";
import type { Socket } from "node:net";
import { dirname, join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { PROGRAM } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { freePorts } from "../support/free-port.js";
import { run } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";
import { followPage } from "../support/shell-page.js";
import { attempt, numbersIn, outputOf } from "./clients.js";
import { Port } from "./hosts.js";
import { libraryFromNpm } from "./installing.js";
import { survivesItsOwners } from "./survival.js";

const WRITE_TIMEOUT_MS = 5000;
const READ_TIMEOUT_MS = 60_000;

// The client of NATS leaves its socket open if the server's greeting is late, which would keep this process alive.
const sockets: Socket[] = [];
subscribe("net.client.socket", (message) => sockets.push((message as { socket: Socket }).socket));
after(() => {
  for (const socket of sockets) socket.destroy();
});

test("MariaDB as its own user, writing its log at each commit without a sync", () => {
  const small = "--innodb-buffer-pool-size=16M --innodb-log-file-size=4M --innodb-log-buffer-size=2M";
  const sql = (address: string, text: string) =>
    ["mariadb", "--no-defaults", `-h${address}`, `-P${Port.forwarded}`, "-uapp", "-Ne", text] as const;
  return survivesItsOwners({
    flags: ["--user", "mysql"],
    script: `
      if [ ! -d db ]; then
        printf '%s;\\n' "FLUSH PRIVILEGES" "CREATE DATABASE app" "CREATE TABLE app.ids (id int PRIMARY KEY)" \\
          "CREATE USER app" "GRANT ALL ON app.* TO app" >setup.sql
        rm -rf new; mariadb-install-db --no-defaults --datadir="$0/new" --skip-test-db --extra-file="$0/setup.sql" ${small}
        mv new db
      fi
      exec mariadbd --no-defaults --datadir="$0/db" --socket="$0/socket" --bind-address=127.0.0.1 --port=${Port.command} \\
        ${small} --skip-name-resolve --innodb-flush-log-at-trx-commit=2`,
    write: async (address, id) =>
      (await attempt(...sql(address, `INSERT INTO app.ids VALUES (${id})`))) !== null,
    async read(address) {
      assert.equal(await outputOf(...sql(address, "CHECK TABLE app.ids")), "app.ids\tcheck\tstatus\tOK\n");
      return numbersIn(await outputOf(...sql(address, "SELECT id FROM app.ids")));
    },
  });
});

interface MongoClient {
  db(): {
    command(command: object): Promise<{ valid: boolean }>;
    collection(name: string): {
      insertOne(document: object): Promise<{ acknowledged: boolean }>;
      distinct(field: string): Promise<number[]>;
    };
  };
  close(): Promise<void>;
}

test("MongoDB, for clients with journal=true", async () => {
  const driver = await libraryFromNpm<{ MongoClient: new (url: string, options: object) => MongoClient }>(
    "mongodb",
    "8.0.0",
  );
  async function withDatabase<T>(
    address: string,
    timeoutMs: number,
    use: (database: ReturnType<MongoClient["db"]>) => Promise<T>,
  ): Promise<T> {
    const client = new driver.MongoClient(`mongodb://${address}:${Port.forwarded}/app?journal=true`, {
      serverSelectionTimeoutMS: timeoutMs,
      connectTimeoutMS: timeoutMs,
      socketTimeoutMS: timeoutMs,
    });
    return use(client.db()).finally(() => client.close());
  }
  await survivesItsOwners({
    script: `exec mongod --dbpath . --bind_ip 127.0.0.1 --port ${Port.command} --nounixsocket --quiet --wiredTigerCacheSizeGB 0.25`,
    write: (address, id) =>
      withDatabase(address, WRITE_TIMEOUT_MS, (database) =>
        database.collection("ids").insertOne({ _id: id }),
      ).then(
        ({ acknowledged }) => acknowledged,
        () => false,
      ),
    read: (address) =>
      withDatabase(address, READ_TIMEOUT_MS, async (database) => {
        assert.equal((await database.command({ validate: "ids", full: true })).valid, true);
        return database.collection("ids").distinct("_id");
      }),
  });
});

interface NatsConnection {
  jetstream(): { publish(subject: string, data: string): Promise<unknown> };
  jetstreamManager(): Promise<{
    streams: {
      add(config: object): Promise<unknown>;
      info(stream: string): Promise<{ state: { last_seq: number } }>;
      getMessage(stream: string, query: { seq: number }): Promise<{ string(): string }>;
    };
  }>;
  close(): Promise<void>;
}

test("NATS JetStream, a message broker in Go, with a stream in files", async () => {
  const nats = await libraryFromNpm<{ connect(options: object): Promise<NatsConnection> }>("nats", "2.29.3");
  async function withConnection<T>(
    address: string,
    timeout: number,
    use: (connection: NatsConnection) => Promise<T>,
  ): Promise<T> {
    const connection = await nats.connect({
      servers: `${address}:${Port.forwarded}`,
      timeout,
      reconnect: false,
    });
    return use(connection).finally(() => connection.close());
  }
  let hasStream = false;
  await survivesItsOwners({
    script: `exec nats-server --jetstream --store_dir "$0" --addr 127.0.0.1 --port ${Port.command}`,
    write: (address, id) =>
      withConnection(address, WRITE_TIMEOUT_MS, async (connection) => {
        if (!hasStream)
          await (await connection.jetstreamManager()).streams.add({ name: "ids", storage: "file" });
        hasStream = true;
        await connection.jetstream().publish("ids", String(id));
        return true;
      }).catch(() => false),
    read: (address) =>
      withConnection(address, READ_TIMEOUT_MS, async (connection) => {
        const { streams } = await connection.jetstreamManager();
        const { state } = await streams.info("ids");
        const kept = [];
        for (let seq = 1; seq <= state.last_seq; seq += 1)
          kept.push(Number((await streams.getMessage("ids", { seq })).string()));
        return kept;
      }),
  });
});

/** Runs the page's commands with other ports. Their comments say what they must print. */
async function followRecipe(t: TestContext, edit = (page: string) => page): Promise<void> {
  const cwd = scratchFolder();
  symlinkSync(PROGRAM, join(cwd, "synod"));
  const port = await freePorts([1, 2, 3, 11, 12, 13, 21, 22, 23, 30]);
  const page = blocksOf("docs/volume/applications.md", "sh")
    .join("")
    .replace(/\b70(\d)(\d|\$n)/g, (_, row, n) =>
      n === "$n" ? `$((${port + 10 * row} + n))` : String(port + 10 * row + Number(n)),
    );
  try {
    await followPage(t, edit(page), {
      cwd,
      env: { PATH: `${dirname(process.execPath)}:${cwd}:${process.env.PATH}` },
    });
  } finally {
    await run("umount", ["--lazy", "--quiet", "volume1", "volume2", "volume3"], { cwd });
  }
}

test("the page's test finds no loss in Redis with its append-only file", { timeout: 180_000 }, (t) =>
  followRecipe(t),
);

test("the page's test finds the loss in Redis without that file", { timeout: 180_000 }, (t) =>
  followRecipe(t, (page) => page.replace(" --appendonly yes", "").replace("# lost 0 of", "# lost 200 of")),
);
