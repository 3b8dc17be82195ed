// One process of an application with users and their pets. The folders beside this file have it for each ORM, and the
// test adds guide.js, which is that ORM's code in docs/database/orms.md.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import * as app from "./app.js";
import { database, id } from "./database.js";

let open;
const actions = {
  ...app,
  about: () => ({ pid: process.pid, leader: database.status().leader }),
  owners: () => app.rows("SELECT name FROM pets LEFT JOIN users ON users.id = owner ORDER BY 1"),
  users: () => app.rows("SELECT name FROM users ORDER BY 1"),
  add: (name) => app.add(name, () => {}),
  addDuplicate: (name) => assert.rejects(actions.add(name), app.DUPLICATE),
  addAndUndo: (name) =>
    assert.rejects(
      app.add(name, () => Promise.reject(new Error("undone"))),
      /undone/,
    ),
  /** Stops between the user and the pet. */
  begin: (name) =>
    new Promise((paused, reject) => {
      const { promise, resolve: resume } = Promise.withResolvers();
      const pause = () => {
        paused();
        return promise;
      };
      open = { resume, ended: app.add(name, pause) };
      open.ended.catch(reject);
    }),
  finish() {
    open.resume();
    return open.ended.then(() => "committed", String);
  },
};

createServer(async (request, response) => {
  const [, action, argument] = request.url.split("/");
  try {
    response.end(JSON.stringify((await actions[action](argument)) ?? null));
  } catch (error) {
    response.writeHead(500).end(`${error}\n${error.stack}`);
  }
}).listen(7010 + id, "127.0.0.1", () => console.log("listening"));
