// Three replicas in this process, for the programs beside this file. The test gives them their ports.
import { createClient } from "@libsql/client";
import { connectDatabase, openDatabase } from "synod/database";
import { createDatabase } from "synod/sqlite";

const open = process.env.OPENER === "createDatabase" ? createDatabase : openDatabase;
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };

const replicas = [1, 2, 3].map((id) => open({ id, members, dataDir: `data/${id}` }));
await Promise.all(replicas.map((replica) => replica.ready()));
export const databases = process.env.OPENER === "connectDatabase" ? await throughPorts() : replicas;

/** Their drivers are those of clients, whose migrators run one after the other, as the steps of deploys do. */
async function throughPorts() {
  const authToken = "the-token-of-the-clients";
  const listeners = await Promise.all(
    replicas.map((replica, i) => replica.listen({ address: `127.0.0.1:${7021 + i}`, authToken })),
  );
  let last = Promise.resolve();
  const exclusively = (work) => {
    last = last.then(work, work);
    return last;
  };
  return replicas.map((replica) => ({
    ...replica,
    ...connectDatabase({ urls: listeners.map(({ url }) => url), authToken }),
    exclusively,
  }));
}

export function clientOf({ fetch }, options = {}) {
  return createClient({ url: "http://synod", fetch, ...options });
}

export async function closeAll() {
  await Promise.all(replicas.map((replica) => replica.close()));
}
