// Records what a real etcd tells its watches: `node dist/test/etcd-watches/record.js` rewrites answers.jsonl.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { etcdProgram } from "../support/go-programs.js";
import { talkWithProcess } from "./process.js";
import { RECORDED } from "./talk.js";

const told = await talkWithProcess([etcdProgram("etcd")], RECORDED.seed, RECORDED.steps);
const lines = told.map((one) => JSON.stringify(one)).join("\n");
await writeFile(join("test", "etcd-watches", "answers.jsonl"), `${lines}\n`);
console.log(`${told.length} steps written`);
