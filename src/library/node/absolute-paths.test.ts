// Which options are paths.
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { test } from "node:test";
import { withAbsolutePaths } from "./absolute-paths.js";

const PEM = "-----BEGIN CERTIFICATE-----";

test("every path becomes absolute, and URLs, PEM and names stay as they are", () => {
  const optionsWith = (path: (name: string) => string) => ({
    name: "a",
    dataDir: path("data"),
    backups: { to: "s3://bucket/prefix", keep: 3 },
    restore: { path: path("last.snap"), identity: path("key.txt") },
    tls: { cert: PEM, key: path("peer.key"), ca: null, minVersion: "TLSv1.3" },
    admin: { address: "127.0.0.1:9100", tls: { cert: path("admin.crt"), key: Uint8Array.of(1) } },
  });
  assert.deepEqual(withAbsolutePaths(optionsWith(String)), optionsWith(resolve));
  assert.deepEqual(withAbsolutePaths({ dataDir: ":memory:", restore: "a.db" }, ":memory:"), {
    dataDir: ":memory:",
    restore: resolve("a.db"),
  });
});
