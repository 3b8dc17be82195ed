// The copy of /etc/hosts that a command gets.
import assert from "node:assert/strict";
import { test } from "node:test";
import { hostsWith } from "./hostname.js";

test("the recorded name and its first label lead only to loopback, and all other names stay", () => {
  const hosts = "127.0.0.1 localhost\n# db1 is old\n10.0.0.1\tDB1.example db1 # first\n10.0.0.2 db1 db2 db10";
  assert.equal(
    hostsWith(hosts, "db1.example"),
    "127.0.0.1 localhost\n# db1 is old\n10.0.0.2 db2 db10\n127.0.0.1 db1.example db1\n",
  );
  assert.equal(hostsWith(hosts, "localhost"), hosts);
});
