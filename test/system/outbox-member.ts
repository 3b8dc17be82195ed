// A replica with the outbox of docs/live-queries.md, whose receiver is a file.
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { openDatabase } from "../../src/database/index.js";
import { blocksOf } from "../support/document-examples.js";
import { answerParent, ownPlace } from "../support/member-processes.js";

const place = ownPlace();
const received = join(place.dataDir, "../received");
const database = openDatabase(place);
await database.ready();
const { createClient } = createRequire(`${process.argv[5]}/`)("@libsql/client/http");
const client = createClient({ url: "http://synod", fetch: database.fetch });
const [recipe] = blocksOf("docs/live-queries.md", "js");
const { deliverEvents } = await import(`data:text/javascript,${encodeURIComponent(recipe!)}`);

await deliverEvents(database, client, (id: number, event: string) => {
  const isFirstTime = !existsSync(received) || !readFileSync(received, "utf8").includes(event);
  appendFileSync(received, `${id} ${event}\n`);
  if (isFirstTime && event === "refused") throw new Error("the receiver is down");
  if (isFirstTime && event === "fatal") process.kill(process.pid, "SIGKILL");
});

const requests = {
  async send(events: string[]) {
    await client.execute("INSERT INTO outbox (event) SELECT value FROM json_each(?)", [
      JSON.stringify(events),
    ]);
  },
};
export type Requests = typeof requests;
answerParent(requests);
