// Sends the same random requests to the JSON gateways of etcd and Synod. They must give the same answers, and so keep
// the same keys and leases.
import assert from "node:assert/strict";
import { Random } from "../../src/base/random.js";
import { methodPathOf } from "../../src/server/etcd/listener/gateway-paths.js";
import { ProclaimRequest } from "../../src/transport/proto/gen/election.js";
import { TxnRequest } from "../../src/transport/proto/gen/rpc.js";
import { jsonMethodOf } from "../../src/transport/proto/json.js";
import {
  isKeyReportedFirst,
  isPutReportedFirst,
  withoutLeasesIfKeysOnly,
} from "../etcd-answers/differences.js";
import { etcdProgram } from "../support/go-programs.js";
import { RealCluster } from "../support/real-cluster.js";
import { SEED } from "../support/seeded.js";
import { GatewayRequests, isGenerated } from "./gateway-requests.js";
import { Tally } from "./tally.js";

/**
 * With their weights. Calls that wait for a lock, add a member or raise an alarm are left out: nothing could be
 * compared after them.
 */
const PATHS = Object.entries({
  "kv/range": 10,
  "kv/put": 10,
  "kv/txn": 14,
  "kv/deleterange": 2,
  "kv/compaction": 1,
  "lease/grant": 3,
  "lease/revoke": 1,
  "lease/timetolive": 2,
  "lease/keepalive": 1,
  "lease/leases": 1,
  watch: 3,
  "lock/unlock": 1,
  "election/leader": 1,
  "election/proclaim": 1,
  "election/resign": 1,
  "cluster/member/remove": 1,
  "cluster/member/update": 1,
  "cluster/member/promote": 1,
  "maintenance/transfer-leadership": 1,
}).flatMap(([path, weight]) => Array.from({ length: weight }, () => `/v3/${path}`));

/** Follows each request for a watch, because some get no response. */
const LAST_WATCH = '{"create_request":{"key":"eg==","watch_id":77}}';
export const EVERYTHING = '{"key":"AA==","range_end":"AA=="}';
/** A shorter lease could expire during the comparison. */
const LASTING_TTL = 3_600;
const ANSWER_WITHIN_MS = 60_000;
const SHOWN_LENGTH = 1_500;

interface Answer {
  readonly status: number;
  readonly text: string;
}

/** Of a watch, it returns only the first line. */
async function post(cluster: RealCluster, path: string, body: string, token = ""): Promise<Answer> {
  const isWatch = path === "/v3/watch";
  const response = await fetch(`http://${cluster.endpoint(0)}${path}`, {
    method: "POST",
    headers: token === "" ? {} : { authorization: token },
    body: Buffer.from(isWatch ? body + LAST_WATCH : body, "latin1"),
    signal: AbortSignal.timeout(ANSWER_WITHIN_MS),
  });
  let text = "";
  for await (const piece of response.body!.pipeThrough(new TextDecoderStream())) {
    text += piece;
    if (isWatch && text.includes("\n")) return { status: response.status, text: text.split("\n", 1)[0]! };
  }
  return { status: response.status, text };
}

/**
 * Without what may differ between two clusters, and without the differences that docs/etcd-server/differences.md names.
 */
function comparable(path: string, { status, text }: Answer): string {
  const body = JSON.parse(text, (name, value) => {
    if (["cluster_id", "member_id", "raft_term", "token"].includes(name)) return "any";
    if (name === "TTL" && path.endsWith("timetolive") && Number(value) > 0) return "some";
    if (name === "keys") return value.sort();
    if (name === "leases") {
      // etcd grants a lease of its own to each call of an election that names none.
      const ids = (value as { ID: string }[]).map(({ ID }) => ID).filter((id) => isGenerated(BigInt(id)));
      return ids.length === 0 ? undefined : ids.sort();
    }
    // For clients of etcd 3.4.
    if (
      ["grpc_code", "http_code", "http_status"].includes(name) ||
      (name === "error" && typeof value === "string")
    )
      return;
    // Each parser has its own words for a malformed request, and for one above the limit of a message.
    if (name === "message" && [400, 429].includes(status) && !/^(etcdserver|election|mvcc):/.test(value))
      return "any";
    return value;
  });
  return `${status} ${JSON.stringify(body)}`;
}

/** Revokes a new lease if the server chose its id or it ends soon. Returns the answer without such an id. */
async function grant(cluster: RealCluster, path: string, body: string, token = ""): Promise<Answer> {
  const answer = await post(cluster, path, body, token);
  if (answer.status !== 200) return answer;
  const { ID, TTL } = JSON.parse(answer.text) as { ID: string; TTL: string };
  const isChosen = !isGenerated(BigInt(ID));
  if (isChosen || Number(TTL) < LASTING_TTL) await post(cluster, "/v3/lease/revoke", `{"ID":"${ID}"}`, token);
  return isChosen ? { ...answer, text: answer.text.replace(ID, "any") } : answer;
}

function bodyFor(path: string, requests: GatewayRequests): string {
  const method = jsonMethodOf(methodPathOf(path)!)!;
  const isProclaim = path.endsWith("proclaim");
  for (;;) {
    // etcd does not answer malformed input in a stream.
    const body = requests.body(method.input, !method.takesStream && !isProclaim);
    // Without a lease, Synod leaves the key on the one that it has.
    if (!isProclaim || ProclaimRequest.decode(method.encodeRequest(body)).leader?.lease !== 0n) return body;
  }
}

const shown = (text: string): string =>
  text.replace(/(.{1,4}?)\1{40,}/g, (all, part) => `${part}...(${all.length})`).slice(0, SHOWN_LENGTH);

/** Sends a request to etcd and to Synod, each with its own token, and fails if they differ. Returns both answers. */
export type Compare = (path: string, body: string, tokens?: readonly string[]) => Promise<Answer[]>;

/** Runs `work` as one test, with a new member of each system. */
export async function withGateways(name: string, work: (compare: Compare) => Promise<void>): Promise<Tally> {
  const tally = new Tally();
  const flags = ["--bcrypt-cost=4"];
  const clusters = await Promise.all([
    RealCluster.start(1, { command: [etcdProgram("etcd")], flags }),
    RealCluster.start(1, { flags }),
  ]);
  const compare: Compare = async (path, body, tokens = []) => {
    const send = path === "/v3/lease/grant" ? grant : post;
    const answers = await Promise.all(clusters.map((cluster, i) => send(cluster, path, body, tokens[i])));
    const [expected, actual] = answers.map((answer) =>
      withoutLeasesIfKeysOnly(body, comparable(path, answer)),
    );
    const txn = () => TxnRequest.decode(jsonMethodOf(methodPathOf(path)!)!.encodeRequest(body));
    const isKnownDifference =
      path === "/v3/kv/txn" &&
      (isPutReportedFirst(expected!, actual!) || isKeyReportedFirst(txn, expected!, actual!));
    if (expected === actual || isKnownDifference) return answers;
    const [ofEtcd, ofSynod] = answers.map(({ status, text }) => `${status} ${shown(text)}`);
    assert.fail(`${path} ${shown(body)}\netcd:  ${ofEtcd}\nSynod: ${ofSynod}`);
  };
  try {
    await tally.run(name, () => work(compare));
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.close()));
  }
  return tally;
}

export function compareGateways(count: number): Promise<Tally> {
  return withGateways(`${count} requests to the gateway from seed ${SEED}`, async (compare) => {
    const requests = new GatewayRequests(new Random(SEED));
    for (let i = 1; i <= count; i += 1) {
      const path = requests.pick(PATHS);
      await compare(path, bodyFor(path, requests));
      if (i % 50 === 0) await compare("/v3/kv/range", EVERYTHING);
    }
  });
}
