// A replica with the outbox of docs/database/live-queries.md, whose receiver is a file.
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { connectDatabase, openDatabase } from "../../src/database/index.js";
import { blocksOf } from "../support/document-examples.js";
import { answerParent, IDS, ownPlace } from "../support/member-processes.js";

const place = ownPlace();
const received = join(place.dataDir, "../received");
const [opener, firstPort] = process.argv.slice(6);
const replica = openDatabase(place);
await replica.ready();
const database = opener === "openDatabase" ? replica : await throughPorts();

/** The replica still says which process delivers, but queries and the watch go to any of the three. */
async function throughPorts() {
  const authToken = "the-token-of-the-clients";
  const addressOf = (id: number): string => `127.0.0.1:${Number(firstPort) + id}`;
  await replica.listen({ address: addressOf(place.id), authToken });
  const urls = IDS.map((id) => `http://${addressOf(id)}`);
  return {
    ...connectDatabase({ urls, authToken }),
    lead: replica.lead,
    exclusively: (work: () => unknown) => work(),
  };
}

const { createClient } = createRequire(`${process.argv[5]}/`)("@libsql/client/http");
const client = createClient({ url: "http://synod", fetch: database.fetch });
const [recipe] = blocksOf("docs/database/live-queries.md", "js");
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
