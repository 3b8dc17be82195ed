// The program of `npm run bench -- volume`, which knows nothing of Synod: `application.js DIR PORT NAME SYNCHRONOUS`.
import { randomBytes } from "node:crypto";
import { closeSync, fsyncSync, openSync, writeSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";

const [folder, port, name, synchronous] = process.argv.slice(2);
const { DatabaseSync } = createRequire(import.meta.url)("node:sqlite");
const db = new DatabaseSync(`${folder}/app.db`);
db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = ${synchronous};
  CREATE TABLE IF NOT EXISTS notes (id INTEGER PRIMARY KEY, text)`);
const insert = db.prepare("INSERT INTO notes (text) VALUES ('text')");
const select = db.prepare("SELECT text FROM notes WHERE id = ?");

const ROUTES: Readonly<Record<string, () => unknown>> = {
  "/insert": () => insert.run(),
  "/read": () => [1, 2, 3, 4, 5].map((id) => select.get(id)),
  "/large"() {
    const descriptor = openSync(`${folder}/large`, "w");
    const bytes = randomBytes(1 << 16);
    for (let i = 0; i < 1024; i += 1) writeSync(descriptor, bytes);
    fsyncSync(descriptor);
    closeSync(descriptor);
  },
};

createServer(({ url = "" }, response) => {
  ROUTES[url]?.();
  response.end(name);
}).listen(Number(port), "127.0.0.1");
