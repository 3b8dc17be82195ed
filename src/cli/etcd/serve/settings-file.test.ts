// Variations of the --config-file that people, editors and other systems write.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { readSettingsFile } from "./settings-file.js";

const directory = scratchFolder();
const path = join(directory, "synod.yaml");

function read(content: string | Uint8Array): Record<string, string> {
  writeFileSync(path, content);
  return Object.fromEntries([...readSettingsFile(path)].map(([name, { text }]) => [name, text]));
}

describe("a settings file", () => {
  for (const text of [
    ...["0123", "1.10", "1e3", "0x1F", "0o17", "0b11", "1_000", "+5", "-0", ".5", ".inf", "12:30:45"],
    ...["yes", "no", "on", "True", "false", "2026-12-18", "123456789012345678901234567890"],
  ]) {
    test(`${text} is read literally`, () => {
      assert.deepEqual(read(`initial-cluster-token: ${text}\n`), { "initial-cluster-token": text });
      assert.deepEqual(read(`%YAML 1.1\n---\ninitial-cluster-token: ${text}\n`), {
        "initial-cluster-token": text,
      });
      assert.deepEqual(read(`initial-cluster-token: '${text}'`), { "initial-cluster-token": text });
    });
  }

  test("empty values, null and ~ count as not set, but in quotes they are text", () => {
    assert.deepEqual(read('a:\nb: null\nc: ~\nd: ""\ne: "null"\nf: "~"\n'), { e: "null", f: "~" });
    assert.deepEqual(read("# nothing yet\n"), {});
    assert.deepEqual(read(""), {});
  });

  test("sections in which everything is empty or off count as not set", () => {
    assert.deepEqual(
      read("a:\n  cert-file:\n  auto-tls: false\nb:\n  cert-file: x\nc: { auto-tls: False }\n"),
      {
        b: '{"cert-file":"x"}',
      },
    );
  });

  test("accepts a byte order mark, Windows line ends, tabs before values, and a missing last line end", () => {
    assert.deepEqual(read("\ufeffname:\ta\r\ndata-dir: 'C:\\data'\r\nlog-level: warn"), {
      name: "a",
      "data-dir": "C:\\data",
      "log-level": "warn",
    });
  });

  test("accepts the line ends of old Macs", () => {
    assert.deepEqual(read("# a comment\rname: a\rlog-level: warn\r"), { name: "a", "log-level": "warn" });
  });

  test("accepts JSON with tabs, lists, anchors and merged sections", () => {
    assert.deepEqual(read('{\n\t"name": "a",\n\t"listen-client-urls": ["http://a:1", "http://b:01"]\n}\n'), {
      name: "a",
      "listen-client-urls": "http://a:1,http://b:01",
    });
    const merged = read("name: &who 007\ndata-dir: *who\n<<: { log-level: warn, name: other }\n");
    assert.deepEqual(merged, { name: "007", "data-dir": "007", "log-level": "warn" });
  });

  test("the error names UTF-16, with or without a byte order mark, and any value in another encoding", () => {
    const text = Buffer.from("name: a\n", "utf16le");
    assert.throws(
      () => read(Buffer.concat([Buffer.of(0xff, 0xfe), text])),
      /is encoded as UTF-16; save it as/,
    );
    assert.throws(() => read(Buffer.from(text).swap16()), /is encoded as UTF-16; save it as UTF-8$/);
    assert.throws(() => read(Buffer.from("name: Jos\xe9\n", "latin1")), /name in .* not valid UTF-8/);
    assert.deepEqual(read(Buffer.from("# Jos\xe9\nname: a\n", "latin1")), { name: "a" });
  });

  test("YAML errors are reported with the line number", () => {
    assert.throws(() => read("name: a\nname: b\n"), /synod.yaml has a duplicate setting in line 2$/);
    assert.throws(() => read("---\nname: a\n---\nname: b\n"), /more than one YAML document; .* in line 3$/);
    assert.throws(() => read("name: *a\n"), /is not valid YAML: Unresolved alias/);
    assert.throws(() => read("name = a\n"), /it must contain settings in the form/);
  });
});
