// Records the answers of a real etcd: `node dist/test/etcd-answers/record.js` rewrites answers.jsonl.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Client, credentials } from "@grpc/grpc-js";
import { Random } from "../../src/base/random.js";
import { etcdProgram } from "../support/go-programs.js";
import { RealCluster } from "../support/real-cluster.js";
import type { Answered } from "./answers.js";
import { ask } from "./ask.js";
import { corners, someOperation } from "./operations.js";

const RANDOM_OPERATIONS = 1_500;

async function record(client: Client): Promise<Answered[]> {
  const answers: Answered[] = [];
  for (const corner of corners) answers.push(await ask(client, corner));
  const random = new Random(42);
  let revision = 1;
  for (let i = 0; i < RANDOM_OPERATIONS; i += 1) {
    for (const { revision: seen } of answers.slice(-2)) revision = Math.max(revision, seen ?? 0);
    answers.push(await ask(client, someOperation(random, revision)));
  }
  return answers;
}

const etcd = await RealCluster.start(1, { command: [etcdProgram("etcd")] });
const client = new Client(etcd.endpoint(0), credentials.createInsecure());
try {
  const answers = await record(client);
  const lines = answers.map((answer) => JSON.stringify(answer)).join("\n");
  await writeFile(join("test", "etcd-answers", "answers.jsonl"), `${lines}\n`);
  console.log(`${answers.length} answers written`);
} finally {
  client.close();
  await etcd.close();
}
