// Three replicas in this process, for the programs beside this file. The test gives them their ports.
import { createClient } from "@libsql/client";
import { openDatabase } from "synod/database";
import { createDatabase } from "synod/sqlite";

const open = { createDatabase, openDatabase }[process.env.OPENER];
const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };

export const databases = [1, 2, 3].map((id) => open({ id, members, dataDir: `data/${id}` }));
await Promise.all(databases.map((database) => database.ready()));

export function clientOf({ fetch }, options = {}) {
  return createClient({ url: "http://synod", fetch, ...options });
}

export async function closeAll() {
  await Promise.all(databases.map((database) => database.close()));
}
