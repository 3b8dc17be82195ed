// The peers' secret, in the files that Windows makes.
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../test/support/scratch-folder.js";
import { openTls } from "./open-tls.js";

const SECRET = "0123456789abcdef0123456789abcdef";

test("a secret from PowerShell is the same secret, and one that was accepted undecoded stays as it was", async () => {
  const path = join(scratchFolder(), "secret");
  const warnings: string[] = [];
  const issuerOf = async (text: string, isFile: boolean): Promise<string> => {
    const own = { secret: { text, source: "the setting" }, isFile };
    const logger = { info() {}, warn: (_fields: object, warning: string) => void warnings.push(warning) };
    const { peers } = await openTls({ clients: null, peers: { own, ca: "" } }, logger);
    return new X509Certificate(peers!.cert).issuer;
  };
  writeFileSync(path, `\ufeff${SECRET}\r\n`, "utf16le");
  assert.equal(await issuerOf(path, true), await issuerOf(SECRET, false));
  assert.equal(warnings.length, 0);
  const withoutNewline = Buffer.from(`\ufeff${SECRET}`, "utf16le");
  writeFileSync(path, withoutNewline);
  assert.equal(await issuerOf(path, true), await issuerOf(withoutNewline.toString(), false));
  assert.match(warnings.join(), /UTF-16/);
});
