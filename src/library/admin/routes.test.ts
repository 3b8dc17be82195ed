// Who gets what from the admin routes, in front of a replica that only records its calls.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type TestContext, test } from "node:test";
import { freePort } from "../../../test/support/free-port.js";
import type { Administered } from "./administered.js";
import { answerRoute, type Caller } from "./routes.js";

async function serve(t: TestContext) {
  const state = { status: { alarms: [] } as object, isHung: false, removed: [] as number[] };
  const administered = {
    control: {
      ready: async () => {},
      status: () => state.status,
      members: () => ["2", "b", "c", "c"].map((name, i) => ({ id: i + 1, name, isVoter: true })),
      snapshot: async () => ({ pieces: "" }),
      removeMember: async (id: number) => state.removed.push(id),
    },
    agent: { survey: async () => [], moveLeader: async () => {} },
    metrics: async () => ({ type: "text/plain", body: "" }),
    database: { isProgramHung: () => state.isHung, activity: async () => ({}), kill: async () => "killed" },
  } as unknown as Administered;
  const server = createServer((request, response) => {
    if (!answerRoute(administered, request.headers.caller as Caller, request, response))
      response.writeHead(401).end();
  });
  const port = await freePort();
  await once(server.listen(port, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const ask = async (caller: Caller, path: string, method = "GET") => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method, headers: { caller } });
    return `${response.status} ${await response.text()}`;
  };
  return { state, ask };
}

test("admin rights: each caller gets its routes and no others, and no GET changes anything", async (t) => {
  const { ask } = await serve(t);
  const added = {
    stranger: ["GET /", "GET /livez", "GET /readyz"],
    monitor: ["GET /status", "GET /overview", "GET /metrics"],
    reader: [],
    client: ["GET /backup"],
    admin: ["GET /activity", "POST /kill", "POST /remove-member", "POST /move-leader"],
  };
  const paths = Object.values(added)
    .flat()
    .map((route) => route.split(" ")[1]);
  const expected: string[] = [];
  for (const [caller, routes] of Object.entries(added)) {
    expected.push(...routes);
    const allowed: string[] = [];
    for (const path of paths)
      for (const method of ["GET", "POST"])
        if ((await ask(caller as Caller, `${path}?member=b`, method)).startsWith("200"))
          allowed.push(`${method} ${path}`);
    assert.deepEqual(allowed, expected, caller);
  }
});

test("/readyz fails for as long as the replica waits for an upgrade, and tells a monitor why", async (t) => {
  const { state, ask } = await serve(t);
  state.status = { waitsForUpgrade: true, alarms: ["replica 3 is missing"] };
  assert.equal(await ask("monitor", "/readyz"), "503 replica 3 is missing\n");
  assert.equal(await ask("stranger", "/readyz"), "503 not ready\n");
  state.status = { alarms: [] };
  assert.equal(await ask("monitor", "/readyz"), "200 ready\n");
});

test("both probes fail while the program hangs", async (t) => {
  const { state, ask } = await serve(t);
  state.isHung = true;
  for (const path of ["/livez", "/readyz"]) assert.match(await ask("admin", path), /^503 .*blocked/);
});

test("a member is removed only if its name or id can mean no other", async (t) => {
  const { state, ask } = await serve(t);
  const remove = (member: string) => ask("admin", `/remove-member?member=${member}`, "POST");
  assert.match(await remove("2"), /^409 .*give id:1 or id:2/);
  assert.match(await remove("c"), /^409 .*give id:3 or id:4/);
  for (const unknown of ["", "d"]) assert.match(await remove(unknown), /^404 .*the members are/);
  for (const member of ["b", "3", "id:4"]) await remove(member);
  assert.deepEqual(state.removed, [2, 3, 4]);
});
