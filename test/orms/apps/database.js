// The replica of server.js. The test gives it its ports.
import { openDatabase } from "synod/database";

const members = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
export const id = Number(process.argv[2]);
export const database = openDatabase({
  id,
  members,
  dataDir: `data/${id}`,
  idleTransactionMs: 60_000,
  fileName: "synod",
});
await database.ready();
