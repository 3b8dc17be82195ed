// Embedding over real sockets and disks: three replicas in this process, as README shows it.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freePorts } from "../../test/support/free-port.js";
import {
  CertificateError,
  Closed,
  createReplica,
  DataDirectoryError,
  type EmbeddedReplica,
  jsonMachine,
  ListenError,
  type NamedReplica,
  OutcomeUnknown,
  type PeerTls,
  type ReplicaMeasurements,
} from "../index.js";
import { CertificateFolder } from "../transport/tls/certificates-for-tests.js";

interface Add {
  readonly add: number;
}
type Counter = EmbeddedReplica<Add, number, null, number>;

function counter() {
  return jsonMachine({
    initial: { total: 0 },
    apply(state, { add }: Add) {
      state.total += add;
      return state.total;
    },
    query: (state, _query: null) => state.total,
  });
}

class Cluster {
  readonly members: Record<number, string>;
  readonly root: string;
  readonly replicas = new Map<number, Counter>();

  private constructor(members: Record<number, string>, root: string) {
    this.members = members;
    this.root = root;
  }

  /** Of replicas that are started from now on. */
  tls: PeerTls | undefined;

  static async make(size: number): Promise<Cluster> {
    const offsets = Array.from({ length: size }, (_, i) => i);
    const port = await freePorts(offsets);
    const members = Object.fromEntries(offsets.map((i) => [i + 1, `127.0.0.1:${port + i}`]));
    return new Cluster(members, await mkdtemp(join(tmpdir(), "synod-index-")));
  }

  start(id: number): Counter {
    const dataDir = join(this.root, String(id));
    const { members, tls } = this;
    const replica = createReplica({ id, members, dataDir, machine: counter(), tls });
    this.replicas.set(id, replica);
    return replica;
  }

  async startAll(): Promise<void> {
    for (const id of Object.keys(this.members)) this.start(Number(id));
    await Promise.all([...this.replicas.values()].map((replica) => replica.ready()));
  }

  async end(): Promise<void> {
    await Promise.all([...this.replicas.values()].map((replica) => replica.close()));
    await rm(this.root, { recursive: true });
  }
}

test("the syncs of the log and the members are measured", async () => {
  const cluster = await Cluster.make(2);
  try {
    await cluster.startAll();
    const one = cluster.replicas.get(1)!;
    const syncsIn = ({ logSyncs }: ReplicaMeasurements) =>
      logSyncs.counts.reduce((sum, count) => sum + count);
    const before = one.measurements();
    await one.propose({ add: 1 });
    assert.ok(syncsIn(one.measurements()) > syncsIn(before));
    assert.ok(one.measurements().logSyncs.sum > 0);
    const [peer] = one.measurements().peers;
    assert.equal(peer!.id, 2);
    assert.ok(peer!.sentBytes > 0 && peer!.receivedBytes > 0);
  } finally {
    await cluster.end();
  }
});

test("a replica has what its type declares and nothing else, and `on`, `once` and `off` return it", async () => {
  // A name that the type does not declare would not compile here.
  const declared = new Set<keyof NamedReplica<never, never>>([
    ...(["started", "ready", "crashed", "close", Symbol.asyncDispose, "on", "once", "off"] as const),
    ...(["propose", "proposeAll", "commands", "read", "queries", "watch", "applied", "snapshot"] as const),
    ...(["status", "measurements", "lead", "transferLeadership", "changeQuorums"] as const),
    ...(["changeLeaderLease", "changePriority", "keepState", "resetTime"] as const),
    ...(["members", "addMember", "promoteMember", "removeMember", "updateMember"] as const),
  ]);
  const cluster = await Cluster.make(1);
  try {
    const replica = cluster.start(1);
    const found = new Set<string | symbol>();
    for (let part: object = replica; part !== Object.prototype; part = Object.getPrototypeOf(part)) {
      for (const key of Reflect.ownKeys(part)) found.add(key);
    }
    assert.deepEqual(found, declared);
    for (const method of ["on", "once", "off"] as const)
      assert.equal(
        replica[method]("leader", () => {}),
        replica,
      );
  } finally {
    await cluster.end();
  }
});

test("what status() gives is the caller's: changing it changes nothing in the replica", async () => {
  const cluster = await Cluster.make(1);
  try {
    await cluster.startAll();
    const one = cluster.replicas.get(1)!;
    const before = structuredClone(one.status().members);
    const given = one.status().members as { id: number; address: string }[];
    given[0]!.address = "elsewhere:1";
    given.push({ id: 2, address: "b:1" });
    assert.deepEqual(one.status().members, before);
    assert.equal(await one.propose({ add: 1 }), 1);
  } finally {
    await cluster.end();
  }
});

test("replicas show each other certificates; one whose file is missing says so and does not start", async (t) => {
  const folder = await CertificateFolder.make(t);
  const cluster = await Cluster.make(3);
  try {
    cluster.tls = { ...(await folder.issueFiles("replica")), ca: folder.ca.cert };
    await cluster.startAll();
    assert.equal(await cluster.replicas.get(2)!.propose({ add: 1 }), 1);
    await cluster.replicas.get(3)!.close();
    cluster.tls = { ...cluster.tls, cert: join(folder.path, "gone.crt") };
    await assert.rejects(cluster.start(3).started(), (error) => {
      assert.ok(error instanceof CertificateError);
      assert.match(error.message, /the certificate in .*gone\.crt cannot be read/);
      return true;
    });
  } finally {
    await cluster.end();
  }
});

test("three replicas: propose and read anywhere, transfer, stop the leader, start again, everything is there", async () => {
  const cluster = await Cluster.make(3);
  await cluster.startAll();
  const [one, two, three] = [1, 2, 3].map((id) => cluster.replicas.get(id)!) as [Counter, Counter, Counter];
  assert.equal(await one.propose({ add: 1 }), 1);
  assert.equal(await two.propose({ add: 2 }), 3);
  assert.equal(await three.read(null), 3);
  const results = await Promise.all(
    Array.from({ length: 500 }, (_, i) => [one, two, three][i % 3]!.propose({ add: 1 })),
  );
  assert.equal(new Set(results).size, 500);
  const leader = one.status().leader;
  const other = (leader % 3) + 1;
  await cluster.replicas.get(leader)!.transferLeadership(other);
  assert.notEqual(cluster.replicas.get(leader)!.status().role, "leader");
  const stopped = cluster.replicas.get(other)!;
  const survivor = cluster.replicas.get(leader)!;
  const closing = stopped.close();
  assert.equal(await survivor.propose({ add: 1 }), 504);
  await closing;
  await assert.rejects(stopped.propose({ add: 1 }), Closed);
  await survivor.propose({ add: 1 });
  const again = cluster.start(other);
  await again.ready();
  assert.equal(await again.read(null), 505);
  for (const replica of cluster.replicas.values()) assert.deepEqual(replica.status().counters.badFrames, 0);
  await Promise.all([...cluster.replicas.values()].map((replica) => replica.close()));
  await cluster.startAll();
  assert.equal(await cluster.replicas.get(2)!.read(null), 505);
  await cluster.end();
});

test("one data directory is for one replica at a time, and a taken port is named", async () => {
  const cluster = await Cluster.make(1);
  await cluster.startAll();
  const dataDir = join(cluster.root, "1");
  const members = { 1: `127.0.0.1:${await freePorts([0])}` };
  const second = createReplica({ id: 1, members, dataDir, machine: counter() });
  await assert.rejects(second.ready(), {
    name: "DataDirectoryError",
    message:
      /in use by another replica in this process: close it, or give each replica its own data directory/,
  });
  await assert.rejects(second.propose({ add: 1 }), Closed);
  assert.ok((await second.crashed) instanceof DataDirectoryError);
  await second.close();
  const third = createReplica({
    id: 1,
    members: cluster.members,
    dataDir: join(cluster.root, "3"),
    machine: counter(),
  });
  await assert.rejects(third.started(), ListenError);
  await third.close();
  assert.equal(await cluster.replicas.get(1)!.propose({ add: 1 }), 1);
  await cluster.end();
});

test("the machine can be opened by a function, when the directory is locked; what it throws is told", async () => {
  const cluster = await Cluster.make(1);
  const dataDir = join(cluster.root, "1");
  const { members } = cluster;
  const paths: string[] = [];
  const open = async (path: string) => {
    paths.push(path);
    return counter();
  };
  const replica = createReplica({ id: 1, members, dataDir, machine: open });
  assert.equal(await replica.propose({ add: 4 }), 4);
  await replica.close();
  assert.deepEqual(paths, [dataDir]);
  const broken = createReplica({
    id: 1,
    members,
    dataDir,
    machine: (): ReturnType<typeof counter> => {
      throw new RangeError("no store");
    },
  });
  await assert.rejects(broken.ready(), /no store/);
  await broken.close();
  cluster.start(1);
  assert.equal(await cluster.replicas.get(1)!.read(null), 4);
  await cluster.end();
});

test("a command without a quorum is given up with its outcome unknown; a stop does not wait for it long", async () => {
  const cluster = await Cluster.make(3);
  await cluster.startAll();
  const { leader } = cluster.replicas.get(1)!.status();
  const others = [1, 2, 3].filter((id) => id !== leader);
  await Promise.all(others.map((id) => cluster.replicas.get(id)!.close()));
  const alone = cluster.replicas.get(leader)!;
  const controller = new AbortController();
  const aborted = alone.propose({ add: 1 }, { signal: controller.signal });
  const pending = alone.propose({ add: 1 });
  setImmediate(() => setImmediate(() => controller.abort()));
  await assert.rejects(aborted);
  const [outcome] = await Promise.allSettled([pending, alone.close()]);
  assert.ok(outcome.status === "rejected" && outcome.reason instanceof OutcomeUnknown);
  await cluster.end();
});

test("wrong options are refused before anything is started", () => {
  const options = { id: 1, members: { 1: "127.0.0.1:7001" }, dataDir: "d", machine: counter() };
  assert.throws(() => createReplica({ ...options, id: 2 }), {
    name: "TypeError",
    message: /id must be a key of members \(1\), not 2/,
  });
  assert.equal(existsSync("d"), false);
});

test("a replica that is closed neither leads nor serves, and says that it is closed", async () => {
  const cluster = await Cluster.make(1);
  await cluster.startAll();
  const replica = cluster.replicas.get(1)!;
  assert.equal(replica.status().role, "leader");
  await replica.close();
  const { role, leader, isServing } = replica.status();
  assert.deepEqual({ role, leader, isServing }, { role: "follower", leader: 0, isServing: false });
  await assert.rejects(replica.read(null), { code: "CLOSED", message: "replica 1 is closed" });
  await cluster.end();
});

test("a wrong event, listener, signal or member is named", async () => {
  const cluster = await Cluster.make(1);
  await cluster.startAll();
  const replica = cluster.replicas.get(1)!;
  assert.throws(() => replica.on("leadr" as "leader", () => {}), /no event "leadr".*"leader" and "fault"/);
  assert.throws(() => replica.on("toString" as "leader", () => {}), /no event "toString"/);
  assert.throws(() => replica.on("leader", undefined as never), /listener for "leader" must be a function/);
  const signal = new AbortController() as never;
  await assert.rejects(replica.propose({ add: 1 }, { signal }), /signal must be an AbortSignal/);
  await assert.rejects(replica.read(null, { signal }), /signal must be an AbortSignal/);
  await assert.rejects(replica.transferLeadership("2" as never), /no replica "2": its members are 1/);
  assert.equal(await replica.read(null), 0);
  await cluster.end();
});

test("what a machine's function returns is looked at, and an option that does not exist is told", async () => {
  const cluster = await Cluster.make(1);
  const faults: string[] = [];
  const options = { id: 1, members: cluster.members, dataDir: join(cluster.root, "1") };
  const forgetful = createReplica({ ...options, machine: (() => {}) as never });
  await assert.rejects(forgetful.ready(), /machine must be a state machine.*not undefined/);
  await forgetful.close();
  const replica = createReplica({ ...options, machine: counter(), electionMS: 9 } as never);
  replica.on("fault", ({ text }) => faults.push(text));
  await replica.ready();
  assert.match(faults.join(), /createReplica ignores "electionMS"/);
  await replica.close();
  await cluster.end();
});

test("a fault that nobody listens for is a warning of the process", async () => {
  const cluster = await Cluster.make(1);
  const warnings: string[] = [];
  const listener = ({ name, message }: Error) => void warnings.push(`${name}: ${message}`);
  process.on("warning", listener);
  const options = { id: 1, members: cluster.members, machine: counter(), electionMS: 9 };
  const silent = createReplica({ ...options, dataDir: join(cluster.root, "1") });
  await silent.ready();
  await silent.close();
  assert.match(warnings.join(), /^SynodWarning: createReplica ignores "electionMS"[^"]*$/);
  const heard = createReplica({ ...options, dataDir: join(cluster.root, "2") });
  heard.on("fault", () => {});
  await heard.ready();
  await heard.close();
  assert.equal(warnings.length, 1);
  process.off("warning", listener);
  await cluster.end();
});

test("one machine object for several replicas is refused, and one that is used again begins anew", async () => {
  const cluster = await Cluster.make(1);
  const machine = counter();
  const open = (name: string, port = cluster.members[1]!) =>
    createReplica({ id: 1, members: { 1: port }, dataDir: join(cluster.root, name), machine });
  const first = open("a");
  await first.ready();
  assert.equal(await first.propose({ add: 2 }), 2);
  const second = open("b", `127.0.0.1:${await freePorts([0])}`);
  await assert.rejects(second.ready(), /replica 1 in this process already uses this state machine/);
  await second.close();
  await first.close();
  const again = open("a");
  await again.ready();
  assert.equal(await again.read(null), 2, "the log is executed once");
  await again.close();
  await rm(cluster.root, { recursive: true });
});

test("what callers change afterwards changes no replica", async () => {
  const cluster = await Cluster.make(1);
  const replica = createReplica({
    id: 1,
    members: cluster.members,
    dataDir: join(cluster.root, "1"),
    machine: jsonMachine({
      initial: { jobs: [] as { name: string }[] },
      apply: (state, job: { name: string }) => state.jobs[state.jobs.push(job) - 1]!,
      query: (state, { at }: { at: number }) => ({ job: state.jobs[at], all: state.jobs }),
    }),
  });
  const job = { name: "a" };
  const proposed = replica.propose(job);
  job.name = "changed while it waited for the start";
  (await proposed).name = "changed by its caller";
  const query = { at: 0 };
  const reading = replica.read(query);
  query.at = 1;
  const answer = await reading;
  assert.deepEqual(answer, { job: { name: "a" }, all: [{ name: "a" }] });
  answer.all.length = 0;
  assert.deepEqual((await replica.read({ at: 0 }, { local: true })).all, [{ name: "a" }]);
  await replica.close();
  await rm(cluster.root, { recursive: true });
});

test("ready can be given up, and names the members that are missing", async () => {
  const cluster = await Cluster.make(3);
  const replica = cluster.start(1);
  await replica.started();
  const waiting = replica.ready({ signal: AbortSignal.timeout(50) });
  await assert.rejects(waiting, (error: Error) => {
    assert.match(
      error.message,
      /^replica 1 is not ready yet: waiting for replicas 2 \(127.*\), 3 \(127.*\): all/,
    );
    assert.equal((error.cause as Error).name, "TimeoutError");
    return "code" in error && error.code === "UNAVAILABLE";
  });
  await assert.rejects(replica.ready({ signl: null } as never), /ready has no option "signl"/);
  await assert.rejects(replica.ready({ signal: new AbortController() as never }), /must be an AbortSignal/);
  for (const id of [2, 3]) cluster.start(id);
  const { signal } = new AbortController();
  await replica.ready({ signal });
  await replica.ready({ signal: AbortSignal.abort() });
  await cluster.end();
});

test("once calls a listener for one event, and off ends the calls", async () => {
  const cluster = await Cluster.make(1);
  const replica = cluster.start(1);
  const calls: string[] = [];
  const always = () => calls.push("always");
  const never = () => calls.push("never");
  replica
    .on("leader", always)
    .once("leader", () => calls.push("once"))
    .once("leader", never)
    .off("leader", never);
  assert.equal(replica.off("leader", never), replica, "removing a listener that is not there does nothing");
  await replica.ready();
  await replica.read(null);
  assert.deepEqual(calls, ["always", "once"]);
  assert.throws(() => replica.off("leadr" as "leader", always), /no event "leadr"/);
  assert.throws(() => replica.once("leader", undefined as never), /must be a function/);
  await cluster.end();
});

test("a replica can be disposed of, which closes it", async () => {
  const cluster = await Cluster.make(1);
  const replica = cluster.start(1);
  await replica.ready();
  await replica[Symbol.asyncDispose]();
  await assert.rejects(replica.read(null), Closed);
  await cluster.end();
});

test("more commands than a replica accepts at a time can be sent in one loop", async () => {
  const cluster = await Cluster.make(1);
  const replica = cluster.start(1);
  const results: number[] = [];
  const commands = Array.from({ length: 40_000 }, () => ({ add: 1 }));
  for await (const result of replica.proposeAll(commands)) results.push(result);
  assert.equal(results.length, 40_000);
  assert.equal(await replica.read(null), 40_000);
  await cluster.end();
});
