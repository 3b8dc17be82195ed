// `npm run bench -- auth`: what authentication costs the puts and reads of a user with many roles, and what a flood of
// wrong logins costs its puts. Authentication is turned on and off in turns. All clients run in this process.
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { GrpcError } from "../src/transport/grpc/codes.js";
import { AuthenticateRequest } from "../src/transport/proto/gen/auth.js";
import { RangeRequest } from "../src/transport/proto/gen/rpc.js";
import { addRole, addUser, callGateway, enableAuth, logIn, ROOT } from "../test/support/gateway-calls.js";
import type { RealCluster } from "../test/support/real-cluster.js";
import { runGenerator } from "./against/generator.js";
import type { Load } from "./against/load.js";
import { wholeNumber } from "./arguments.js";
import { forEachSystem } from "./clusters.js";
import { CONNECTIONS, channelTo, PUT, putOf, STREAMS } from "./full-rate.js";
import { median } from "./median.js";

const RANGE = "/etcdserverpb.KV/Range";
const AUTHENTICATE = "/etcdserverpb.Auth/Authenticate";
const USER = { name: "app", password: "right" };
const MINUTES = 10;
const LOGIN_TIMEOUT_MS = 2_000;

interface Plan {
  readonly roles: number;
  readonly logins: number;
  readonly rounds: number;
  readonly seconds: number;
}

const prefixOf = (role: number): string => `team-${role}/`;

function readOf(key: string): Uint8Array {
  return RangeRequest.encode(RangeRequest.fromPartial({ key: Buffer.from(key) })).finish();
}

/** Uses a key of each role in turn. */
function loadAt(endpoint: string, path: string, token: string, { roles, seconds }: Plan): Promise<Load> {
  const keys = Array.from({ length: roles }, (_, i) => `${prefixOf(i)}key`);
  const requests = keys.map((key) => (path === PUT ? putOf(key) : readOf(key)));
  let sent = 0;
  const next = (): Uint8Array => {
    sent += 1;
    return requests[sent % roles]!;
  };
  const work = { endpoint, path, next, connections: CONNECTIONS, streams: STREAMS, seconds };
  return runGenerator({ ...work, metadata: token === "" ? {} : { token }, timeoutMs: [10_000, 30_000] });
}

/** Sends wrong logins at a fixed rate, whether or not they are answered. Counts the errors by their text. */
async function guess(
  endpoint: string,
  { logins, seconds }: Plan,
  errors: Map<string, number>,
): Promise<void> {
  const channels = await Promise.all(Array.from({ length: CONNECTIONS }, () => channelTo(endpoint)));
  const attempt = async (i: number): Promise<void> => {
    // Every other one is for a user that does not exist.
    const request = { name: i % 2 === 0 ? ROOT.name : `user-${i}`, password: `guess-${i}` };
    const { client } = channels[i % CONNECTIONS]!;
    try {
      await client.unary(AUTHENTICATE, AuthenticateRequest.encode(request).finish(), {
        timeoutMs: LOGIN_TIMEOUT_MS,
      });
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      errors.set(error.message, (errors.get(error.message) ?? 0) + 1);
    }
  };
  const attempts: Promise<void>[] = [];
  for (const start = performance.now(); attempts.length < logins * seconds; await sleep(5)) {
    const due = Math.min(seconds, (performance.now() - start) / 1000) * logins;
    while (attempts.length < due) attempts.push(attempt(attempts.length));
  }
  await Promise.all(attempts);
  for (const channel of channels) channel.close();
}

function compared(
  name: string,
  of: (load: Load) => number,
  before: readonly Load[],
  after: readonly Load[],
): string {
  const [from, to] = [before, after].map((loads) => median(loads.map(of)).toFixed(0));
  const ratios = after.map((load, i) => of(load) / of(before[i]!));
  const spread = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`;
  return `${name}: ${from} and ${to}, ratio ${median(ratios).toFixed(2)} (${spread})`;
}

async function measure(name: string, cluster: RealCluster, plan: Plan): Promise<void> {
  const leader = await cluster.leader();
  const endpoint = cluster.endpoint(leader);
  await addUser(endpoint, USER, prefixOf(0));
  for (let i = 1; i < plan.roles; i += 1) await addRole(endpoint, USER.name, `team-${i}`, prefixOf(i));
  await enableAuth(endpoint);
  const both = async (token: string): Promise<{ puts: Load; reads: Load }> => ({
    puts: await loadAt(endpoint, PUT, token, plan),
    reads: await loadAt(endpoint, RANGE, token, plan),
  });
  // Warms up the compilers.
  await both(await logIn(endpoint, USER));
  const rounds = [];
  for (let round = 0; round < plan.rounds; round += 1) {
    await callGateway(endpoint, "auth/disable", {}, await logIn(endpoint, ROOT));
    const off = await both("");
    await callGateway(endpoint, "auth/enable", {});
    rounds.push({ off, on: await both(await logIn(endpoint, USER)) });
  }
  for (const kind of ["puts", "reads"] as const) {
    const off = rounds.map((round) => round.off[kind]);
    const on = rounds.map((round) => round.on[kind]);
    const what = `${name}: ${kind}/s without and with authentication, ${plan.roles} roles`;
    console.log(compared(what, ({ perSecond }) => perSecond, off, on));
  }
  await measureGuessing(name, cluster, leader, plan);
}

async function measureGuessing(
  name: string,
  cluster: RealCluster,
  leader: number,
  plan: Plan,
): Promise<void> {
  const endpoint = cluster.endpoint(leader);
  const token = await logIn(endpoint, USER);
  const changes = (): Promise<number> => cluster.metric(leader, "etcd_server_leader_changes_seen_total");
  const before = await changes();
  const errors = new Map<string, number>();
  const calm: Load[] = [];
  const flooded: Load[] = [];
  for (let round = 0; round < plan.rounds; round += 1) {
    calm.push(await loadAt(endpoint, PUT, token, plan));
    const [load] = await Promise.all([loadAt(endpoint, PUT, token, plan), guess(endpoint, plan, errors)]);
    flooded.push(load);
  }
  const what = `without and with ${plan.logins} wrong logins a second`;
  console.log(compared(`${name}: p99 of puts in ms ${what}`, ({ p99 }) => p99, calm, flooded));
  console.log(compared(`${name}: puts/s ${what}`, ({ perSecond }) => perSecond, calm, flooded));
  console.log(`${name}: changes of the leader meanwhile: ${(await changes()) - before}`);
  for (const [text, count] of errors) console.log(`${name}: ${count} logins ended with: ${text}`);
}

/** Returns the exit status. */
export async function benchAuth(args: string[]): Promise<number> {
  const { values } = parseArgs({
    args,
    options: {
      etcd: { type: "boolean", default: false },
      roles: { type: "string", default: "1000" },
      logins: { type: "string", default: "200" },
      rounds: { type: "string", default: "5" },
      seconds: { type: "string", default: "3" },
    },
  });
  const number = (option: keyof Plan): number => wholeNumber(option, values[option], 1);
  const plan = {
    roles: number("roles"),
    logins: number("logins"),
    rounds: number("rounds"),
    seconds: number("seconds"),
  };
  const minutes = MINUTES + (6 * plan.rounds * plan.seconds) / 60;
  await forEachSystem(values.etcd, minutes, (name, cluster) => measure(name, cluster, plan));
  return 0;
}
