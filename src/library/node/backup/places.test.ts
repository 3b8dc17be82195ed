// Encrypted backups in local files: who can read them, and what is refused.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { armor, generateHybridIdentity, generateX25519Identity, identityToRecipient } from "age-encryption";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { backupPlanOf } from "../backup-options.js";
import { saveAt, withPlainFile } from "./places.js";

const CONTENT = randomBytes(200_000);
const KEYS = [await generateX25519Identity(), await generateX25519Identity()] as const;
const HYBRID_KEY = await generateHybridIdentity();
const HYBRID = await identityToRecipient(HYBRID_KEY);
const RECIPIENTS = await Promise.all(KEYS.map(identityToRecipient));

async function saved(recipients = RECIPIENTS): Promise<string> {
  const make = (file: string): Promise<void> => writeFile(file, CONTENT);
  const saving = { recipients, make, seriesOf: assert.fail, warn: assert.fail };
  return (await saveAt(join(scratchFolder(), "backup"), saving)).place;
}

async function opened(
  place: string,
  keys: string,
  encoding: BufferEncoding = "utf8",
): Promise<{ file: string; content: Buffer }> {
  const path = `${place}.key`;
  await writeFile(path, `\ufeff# a comment\n${keys}\n`, encoding);
  return withPlainFile(place, { path, option: "", warn: assert.fail }, async (file) => ({
    file,
    content: await readFile(file),
  }));
}

test("each recipient can read an encrypted backup, and nobody else", async () => {
  const place = await saved();
  const stranger = await generateX25519Identity();
  assert.ok(!(await readFile(place)).includes(CONTENT.subarray(0, 16)));
  for (const key of KEYS) {
    const { file, content } = await opened(place, `${stranger}\n${key}`);
    assert.ok(content.equals(CONTENT));
    assert.ok(!existsSync(file));
  }
  assert.ok((await opened(await saved([HYBRID]), HYBRID_KEY)).content.equals(CONTENT));
  assert.ok((await opened(place, KEYS[0], "utf16le")).content.equals(CONTENT));
  await assert.rejects(opened(place, stranger), /was not encrypted for a key in/);
  await assert.rejects(opened(place, RECIPIENTS[0]!), /has no secret key/);
  await assert.rejects(
    opened(place, KEYS[0].slice(0, -1)),
    /^BadBackup: a secret key in \S+ is damaged[a-z :]+$/,
  );
  const open = (path?: string) =>
    withPlainFile(place, { path, option: "--identity", warn: assert.fail }, async () => {});
  await assert.rejects(open(), /is encrypted: .* --identity/);
  await assert.rejects(open(place), /is encrypted itself/);
  await assert.rejects(open(KEYS[0]), /^BadBackup: the identity is a secret key[a-z :,]+$/);
  await assert.rejects(open(`${place}.absent`), /absent: no such file/);
});

test("an encrypted backup that is changed or cut off is refused", async () => {
  const place = await saved();
  const whole = await readFile(place);
  const lastChunkBytes = (CONTENT.length % 65_536) + 16;
  for (const bad of [
    whole.subarray(0, 30),
    whole.subarray(0, -lastChunkBytes),
    whole.with(9000, ~whole[9000]!),
  ]) {
    await writeFile(place, bad);
    await assert.rejects(opened(place, KEYS[0]), /is damaged: use another copy/);
  }
});

test("a backup in age's armor is read, unless the armor is damaged", async () => {
  const place = await saved();
  const text = armor.encode(await readFile(place));
  for (const good of [text, text.trimEnd(), `\n ${text.replaceAll("\n", "\r\n")}\n`]) {
    await writeFile(place, good);
    assert.ok((await opened(place, KEYS[0])).content.equals(CONTENT));
  }
  for (const bad of [text.replace(/-----END.*/, ""), `${text}more`, text.replace("\n", "\n\n")]) {
    await writeFile(place, bad);
    await assert.rejects(opened(place, KEYS[0]), /is damaged: use another copy \(its armor/);
  }
});

test("wrong settings are refused at once, without repeating a secret", () => {
  assert.deepEqual(backupPlanOf({ to: "s3://b", recipients: RECIPIENTS }, ".")?.recipients, RECIPIENTS);
  const mistyped = RECIPIENTS[0]!.replace(/.$/, (last) => (last === "q" ? "p" : "q"));
  for (const [options, expected] of [
    [{ recipients: [RECIPIENTS[0], mistyped] }, /key 2 is not a public key/],
    [{ recipients: [RECIPIENTS[0], HYBRID] }, /key 2 is post-quantum, but key 1 is not/],
    [{ recipients: [KEYS[0]] }, /key 1 is not a public key/],
    [{ recipients: KEYS[0] }, /must be an array/],
    [{ recipient: RECIPIENTS[0] }, /has no option "recipient"/],
    [{ to: "s3://id:SECRET@b/p" }, /must have the form/],
    [{ to: "s3://b/../c" }, /remove/],
    [{ to: "data/backups" }, /in the data directory/],
    [{ everyMs: 60 }, /at least 1000/],
    [{ keep: 0 }, /at least 1/],
  ] as const) {
    assert.throws(
      () => backupPlanOf({ to: "b", ...options }, "data"),
      ({ message }: Error) => expected.test(message) && !message.includes("SECRET"),
    );
  }
});

test("a folder stands for its newest backup, unless it has those of several clusters", async () => {
  const folder = scratchFolder();
  const save = (series: string, content: string) =>
    saveAt(folder, {
      recipients: [],
      make: (file) => writeFile(file, content),
      seriesOf: async () => series,
      warn: assert.fail,
    });
  const newest = () =>
    withPlainFile(folder, { path: undefined, option: "", warn: assert.fail }, (file) =>
      readFile(file, "utf8"),
    );
  await assert.rejects(newest(), /there is no backup under .* correct the path/);
  await save("aaaaaaaa", "older");
  await save("aaaaaaaa", "newer");
  assert.equal(await newest(), "newer");
  await save("bbbbbbbb", "empty");
  await assert.rejects(newest(), /several clusters.*Name one backup/);
});

test("a slash at the end names a folder, even before that exists", async () => {
  for (const recipients of [RECIPIENTS, []]) {
    const folder = join(scratchFolder(), "backups");
    const make = (file: string): Promise<void> => writeFile(file, CONTENT);
    const saving = { recipients, make, seriesOf: async () => undefined, warn: assert.fail };
    assert.equal(dirname((await saveAt(`${folder}/`, saving)).place), folder);
  }
});
