// Mistakes in the options for discovery are refused with their cause.
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkOptions } from "./replica-options.js";

const discover = { hosts: ["shop.internal:7001"], size: 3 };
const GOOD = { discover, secret: "sixteen letters!", dataDir: "data", machine: () => {} };

test("a replica listens at every address, unless it was given an IP address", () => {
  const listenOf = (more: object) => checkOptions({ ...GOOD, ...more }).tcp!.listen;
  assert.deepEqual(listenOf({}), { host: "0.0.0.0", port: 7001, isDualStack: true });
  assert.deepEqual(listenOf({ address: "shop-0.shop:7002" }), {
    host: "0.0.0.0",
    port: 7002,
    isDualStack: true,
  });
  assert.deepEqual(listenOf({ address: "10.0.0.1:7002" }), { host: "10.0.0.1", port: 7002 });
});

test("mistakes are refused", () => {
  const tls = { cert: "cert", key: "key", ca: "ca" };
  const mistakes: readonly (readonly [object, RegExp])[] = [
    [{ secret: undefined }, /discover needs secret, or tls with a ca/],
    [{ secret: undefined, tls: { ...tls, ca: null } }, /discover needs secret, or tls with a ca/],
    [{ secret: undefined, tls: { ...tls, allowPlaintext: true } }, /anyone could join without TLS/],
    [{ secret: "short" }, /secret must be random text of at least 16 characters/],
    [{ secret: [] }, /secret must be random text/],
    [{ tls }, /give either tls or secret, not both/],
    [{ id: 1 }, /with discover, the replicas choose their ids: remove id/],
    [{ discover: "shop.internal" }, /the options of discover must be an object such as \{ hosts \}/],
    [{ discover: { ...discover, hosts: ["shop.internal"] } }, /each of discover.hosts must be "host:port"/],
    [
      { discover: { ...discover, size: "3" } },
      /discover.size must be the number of replicas.* not the string "3"/,
    ],
    [{ discover: { ...discover, replaceAfterMs: 30 } }, /replaceAfterMs must be .* at least 1000, not 30/],
    [{ discover: { ...discover, size: 2, witness: "w" } }, /a witness needs at least two other members/],
    [{ quorums: { accept: 4 } }, /^TypeError: quorums: /],
  ];
  for (const [more, message] of mistakes) assert.throws(() => checkOptions({ ...GOOD, ...more }), message);
});
