// The comparison with etcd: its arguments, what it reads from the system and the load generator, and what it reports.
import assert from "node:assert/strict";
import test from "node:test";
import { PutRequest, TxnRequest } from "../../src/transport/proto/gen/rpc.js";
import { busyWarning, jsonOf, resultsOf, type Table, tablesOf } from "./comparison.js";
import { randomPuts, randomTxns } from "./generator.js";
import { timesOf } from "./h2load.js";
import { loadOf } from "./load.js";
import { machineSeconds, shareOfOthers } from "./machine-use.js";
import type { Figures } from "./measure.js";
import { isComparison, readComparisonPlan } from "./plan.js";
import { failedCalls } from "./small-values.js";

const figures = (perSecond: number, others = 0): Figures => ({
  perSecond,
  seconds: 100 / perSecond,
  p50: 1,
  p99: 2,
  others,
  cpu: 3,
  mainThread: 0.5,
  memory: 4e6,
  anonymous: 2e6,
});
const row = { name: "put", title: "put <a> & b", unit: "puts" };
const systems = ["etcd", "Synod"];

test("arguments are read, and invalid ones are rejected with a message that says what is allowed", () => {
  assert.ok(isComparison(["--rounds", "2", "--against=etcd"]) && !isComparison(["--part", "puts"]));
  const rowsOf = (...args: string[]): string[] =>
    readComparisonPlan(["--against", "etcd", ...args]).suites.map(({ rows }) =>
      rows.map(({ name }) => name).join(),
    );
  assert.deepEqual(rowsOf("--rows", "txn,put,count"), ["count", "count", "put,txn"]);
  assert.deepEqual(rowsOf("--rows", "objects,catch-up", "--clients", "go"), [rowsOf()[0], "catch-up"]);
  assert.equal(rowsOf().length, 5);
  const refused =
    (...args: string[]) =>
    () =>
      readComparisonPlan(args);
  assert.throws(refused("--against", "consul"), /consul: the only system to compare with is etcd/);
  assert.throws(
    refused("--against", "etcd", "--rows", "get"),
    /get: there is no such row; there are objects, create, /,
  );
  assert.throws(
    refused("--against", "etcd", "--clients", "c"),
    /c: there is no such client; there are go, synod/,
  );
  assert.throws(refused("--against", "etcd", "--rounds", "1.5"), /1\.5 is not a whole number from 1/);
  assert.throws(refused("--against", "etcd", "--seconds", "x"), /x is not a number from 1 to 600/);
});

test("latencies are read from h2load's log, and failed calls are left out", () => {
  assert.deepEqual([...timesOf("17\t200\t1500\n18\t503\t9\n19\t200\t250\n")], [1.5, 0.25]);
  const load = loadOf(
    Float64Array.from({ length: 200 }, (_, i) => 200 - i),
    4,
  );
  assert.deepEqual(load, { calls: 200, perSecond: 50, p50: 101, p99: 199 });
});

test("failed calls are counted by their gRPC status", () => {
  const line = (code: string, count: number): string =>
    `grpc_server_handled_total{grpc_method="Put",grpc_code="${code}",grpc_type="unary"} ${count}\n`;
  assert.equal(failedCalls(line("OK", 900) + line("Unavailable", 3) + line("Canceled", 4)), 7);
});

test("CPU time that neither the members nor the load used is attributed to other programs", () => {
  const before = {
    members: 1,
    load: 1,
    ...machineSeconds("cpu  1000 0 500 8000 100 50 50 300 0 0\ncpu0 1\n"),
  };
  assert.deepEqual([before.all, before.capacity], [18, 100]);
  const after = { members: 3, load: 2, all: 26, capacity: 110 };
  assert.equal(shareOfOthers(before, after), 0.5);
});

test("random puts and transactions can be decoded like those of any client", () => {
  const next = randomPuts();
  const puts = Array.from({ length: 50 }, () => PutRequest.decode(next()));
  const keys = puts.map(({ key }) => Buffer.from(key).toString());
  assert.ok(new Set(keys).size > 40 && keys.every((key) => /^0000000\d{5}$/.test(key)));
  assert.ok(puts.every(({ value }) => value.length === 256));
  const { success } = TxnRequest.decode(randomTxns()());
  assert.equal(new Set(success.map(({ requestPut }) => Buffer.from(requestPut!.key).toString())).size, 100);
});

test("a table shows the round with the median ratio, so that a slow minute does not change it", () => {
  // Both systems are slow in the second round.
  const rounds = [
    [figures(100), figures(10), figures(100)],
    [figures(200), figures(25), figures(50)],
  ];
  const time = { name: "wait", title: "a wait", unit: null, shows: "seconds" } as const;
  const table: Table = {
    title: "Work",
    rows: [
      { row, rounds },
      { row: time, rounds },
    ],
  };
  assert.deepEqual(tablesOf(systems, table).slice(-2), [
    "| put <a> & b (`put`) | 200 puts/s | 100 puts/s | 2.00 | 3 µs | 3 µs | 0.5 µs | 2 ms | 2 ms |",
    "| a wait (`wait`) | 500 ms | 1 s | 0.50 |  |  |  |  |  |",
  ]);
  const withoutCosts = tablesOf(systems, { ...table, rows: table.rows.slice(1) });
  assert.deepEqual(withoutCosts.slice(-3, -1), [
    "| work | Synod | etcd | Synod / etcd |",
    "|---|---|---|---|",
  ]);
  const json = JSON.parse(jsonOf(systems, [table]));
  assert.deepEqual(json.rows[0].ratios, { etcd: 1, Synod: 2 });
  assert.equal(json.rows[0].rounds.Synod.length, 3);
  assert.deepEqual(resultsOf(table).slice(0, 3), [
    { table: "Work", row: "put", unit: "/s", synod: 200, etcd: 100 },
    { table: "Work", row: "put, resident memory", unit: "MB", synod: 4, etcd: 4 },
    { table: "Work", row: "wait", unit: "s", synod: 0.5, etcd: 1 },
  ]);
});

test("a warning says when the machine was busy", () => {
  const measured = (others: number): Table[] => [
    { title: "Work", rows: [{ row, rounds: [[figures(1, others)], [figures(1, others)]] }] },
  ];
  assert.equal(busyWarning(measured(0.05)), null);
  assert.match(busyWarning(measured(0.4))!, /other programs used 40 % of it/);
});
