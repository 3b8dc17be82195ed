// What a port tells its clients, whose next request may reach another replica.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkListenOptions } from "../sql/api/listen-options.js";
import { TestStream } from "../sql/hrana/client-for-tests.js";
import { HranaService } from "../sql/hrana/service.js";
import { onCluster, type SqlReplica } from "./cluster-for-tests.js";
import { portPolicy } from "./replica/sessions/origins.js";

const OWN = "https://db-1:8080";

function portOf({ sessions }: SqlReplica): HranaService {
  return new HranaService(
    sessions.backend(portPolicy("program", { isReadOnly: false, isRelayed: false })),
    { maxAnswerBytes: 1000, maxStreams: 10 },
    OWN,
  );
}

test("a replica names its URL only while no other could continue the stream", () =>
  onCluster(async (replica) => {
    const port = portOf(replica);
    const urls: unknown[] = [];
    const stream = new TestStream(async (path, body) => {
      const answer = await port.answer("POST", path, body);
      urls.push(JSON.parse(answer.body).base_url);
      return answer;
    });
    for (const sql of ["SELECT 1", "BEGIN", "COMMIT", "CREATE TEMP TABLE t (a)"]) await stream.execute(sql);
    await stream.close();
    assert.deepEqual(urls, [null, OWN, null, OWN, null]);
  }));

test("a transaction whose port closes during a statement does not go on elsewhere in autocommit", () =>
  onCluster(async (one, other) => {
    let port = portOf(one);
    const stream = new TestStream((path, body) => port.answer("POST", path, body));
    await stream.execute("BEGIN");
    const running = stream.execute("CREATE TABLE first (a)");
    port.close();
    await running;
    port = portOf(other);
    await assert.rejects(stream.execute("CREATE TABLE second (a)"), { code: "STREAM_EXPIRED" });
  }));

test("a URL that clients could not use is refused", () => {
  const options = { address: "127.0.0.1:0", authToken: "0123456789abcdef" };
  assert.equal(checkListenOptions({ ...options, url: `${OWN}/` }).url, OWN);
  for (const url of ["", "db-1:8080", "libsql://db-1", "http://0.0.0.0:1", `${OWN}/path`])
    assert.throws(() => checkListenOptions({ ...options, url }), /the url option/);
});
