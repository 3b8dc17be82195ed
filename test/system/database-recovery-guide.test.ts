// An application with `connectSync` on three processes follows the manual's recipes for an embedded database.
import { dirname } from "node:path";
import { test } from "node:test";
import { PROGRAM } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { Example } from "../support/example.js";
import { followPage } from "../support/shell-page.js";

const [open] = blocksOf("docs/backups.md", "js", "## Back up a database");
const [backUp] = blocksOf("docs/backups.md", "sh", "## Back up a database");
const [listen] = blocksOf("docs/undo.md", "js", "## Undo a delete in a database");
const undo = blocksOf("docs/undo.md", "sh", "## Undo a delete in a database").join("");
const [addMember, join] = blocksOf("docs/library/members.md", "js", "## Replace a replica");

const APP = `
import { openDatabase } from "synod/database";
const id = Number(process.argv[2]);
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
${open}
await database.ready();
${listen}
process.on("SIGHUP", () => database.connectSync().exec("DELETE FROM orders"));
process.on("SIGUSR2", async () => {
  ${addMember}
  console.log("member added");
});
console.log("app started");
`;

const REPLACEMENT = `
import { setTimeout } from "node:timers/promises";
import { openDatabase } from "synod/database";
${join}
const voters = () => database.members().filter((each) => each.isVoter).map((each) => each.id);
while (voters().join() !== "1,2,4") await setTimeout(100);
console.log("orders:", database.connectSync().prepare("SELECT count(*) FROM orders").pluck().get());
await database.close();
`;

const COMMANDS = `
synod() { node "$PROGRAM" "$@"; }
export SYNOD_TOKEN=$(openssl rand -hex 16) SYNOD_ADMIN_TOKEN=$(openssl rand -hex 16)
node app.js 1 > 1.log & first=$!
node app.js 2 > 2.log &
node app.js 3 > 3.log & third=$!
for n in 1 2 3; do until grep "app started" $n.log; do sleep 1; done; done
until synod snapshot history backups 2> /dev/null; do sleep 1; done
synod sql http://127.0.0.1:7015 "CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT);
  WITH n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n LIMIT 200) INSERT INTO orders SELECT i FROM n"
${backUp}
kill -HUP $first
until synod snapshot history backups --since 10m | grep emptied > mistake; do sleep 1; done
slot=$(awk '{ print $3 - 1 }' mistake)
synod sql http://127.0.0.1:7015 "INSERT INTO orders DEFAULT VALUES"
${undo.replace("--until-slot 25", "--until-slot $slot")}
kill -9 $third
kill -USR2 $first
until grep "member added" 1.log; do sleep 1; done
node replacement.js   # orders: 201
`;

test("it is backed up, a delete is undone, and a machine is replaced", { timeout: 300_000 }, async (t) => {
  // The ids from 5 on only reserve the SQL ports.
  const project = await Example.prepare(t, "app.js", [1, 2, 3, 4, 5, 6, 7]);
  project.write("app.js", APP);
  project.write("replacement.js", REPLACEMENT);
  const PATH = `${dirname(process.execPath)}:${process.env.PATH}`;
  const env = { PATH, PROGRAM, NODE_TEST_CONTEXT: undefined };
  await followPage(t, project.onFreePorts(COMMANDS), { env, cwd: project.folder });
});
