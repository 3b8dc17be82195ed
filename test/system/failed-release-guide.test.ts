// Follows docs/database/failed-release.md, with each way in which an application's replicas find and trust each other.
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { makeCertificate } from "../../src/transport/tls/make-certificate.js";
import { PROGRAM } from "../support/checkout.js";
import { blocksOf } from "../support/document-examples.js";
import { Example } from "../support/example.js";
import { followPage } from "../support/shell-page.js";

const PAGE = "docs/database/failed-release.md";
const STAND_IN = "--stand-in data/$n";
const DISCOVER = {
  "{ id, members,":
    '{ discover: { hosts: Object.values(members), size: 3 }, name: "r" + id, address: members[id], token: "shop",',
};
const NO_SECRET = { "SYNOD_PEER_SECRET=$SECRET ": "" };

/** What to replace on the page. */
const VARIANTS: Record<string, Record<string, string>> = {
  "id and members": {},
  discover: DISCOVER,
  "discover, at new addresses": {
    ...DISCOVER,
    [STAND_IN]: `${STAND_IN} --discover 127.0.0.1:7003,127.0.0.1:7004,127.0.0.1:7005 --cluster-size 3 --initial-advertise-peer-urls https://127.0.0.1:$((7003 + n))`,
  },
  "no secret, and no survivor": {
    ...NO_SECRET,
    ", secret: process.env.SECRET": "",
    "export SYNOD_TOKEN": "stop 3; export SYNOD_TOKEN",
    "for n in 1 2; do stop": "start 3; for n in 1 2; do stop",
    [STAND_IN]: `${STAND_IN} --listen-peer-urls http://127.0.0.1:700$n`,
  },
  certificates: {
    ...NO_SECRET,
    "secret: process.env.SECRET": 'tls: { cert: "peer.crt", key: "peer.key", ca: "peer.crt" }',
    [STAND_IN]: `${STAND_IN} --peer-cert-file peer.crt --peer-key-file peer.key --peer-trusted-ca-file peer.crt`,
  },
};

for (const [name, edits] of Object.entries(VARIANTS))
  test(`a half-done migration is repaired: ${name}`, { timeout: 120_000 }, async (t) => {
    const example = await Example.prepare(t, "", [1, 2, 3, 4, 5]);
    const cwd = example.folder;
    let texts = ["js", "sh"].map((language) => blocksOf(PAGE, language).join(""));
    for (const [from, to] of Object.entries(edits)) {
      assert.ok(texts.join().includes(from), from);
      texts = texts.map((text) => text.replace(from, () => to));
    }
    example.write("app.mjs", texts[0]!);
    const { cert, key } = await makeCertificate({
      commonName: "peer",
      hosts: ["127.0.0.1"],
      usages: ["server", "client"],
      notAfter: new Date(Date.now() + 365 * 86_400_000),
    });
    writeFileSync(join(cwd, "peer.crt"), cert);
    writeFileSync(join(cwd, "peer.key"), key);
    mkdirSync(join(cwd, "node_modules/.bin"));
    symlinkSync(PROGRAM, join(cwd, "node_modules/.bin/synod"));
    const commands = example.onFreePorts(
      texts[1]!.replace(/:(70[01])\$n/g, (_, tens) => `:$((${tens}0 + n))`),
    );
    await followPage(t, commands, { cwd, env: { PATH: `${dirname(process.execPath)}:${process.env.PATH}` } });
  });
