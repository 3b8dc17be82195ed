// Encrypts and decrypts backups in the format of age. Its library is large, so this file is loaded only when needed.

import { readFile } from "node:fs/promises";
import { ReadableStream } from "node:stream/web";
import { Decrypter, Encrypter } from "age-encryption";
import { isForeseen, messageOf } from "../../../base/thrown.js";
import { asUtf8 } from "../../../transport/tls/as-utf8.js";
import { BadBackup } from "../../replica/snapshots/bad-backup.js";

type Chunks = AsyncIterable<Uint8Array>;

export async function* encrypted(chunks: Chunks, recipients: readonly string[]): Chunks {
  const encrypter = new Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  yield* await encrypter.encrypt(ReadableStream.from(chunks));
}

/** `identity` is the path of a file with secret keys. `name` is that of the backup, for errors. */
export async function* decrypted(chunks: Chunks, identity: string, name: string): Chunks {
  const decrypter = await decrypterOf(identity);
  try {
    yield* await decrypter.decrypt(ReadableStream.from(chunks));
  } catch (error) {
    // Such an error is from the disk or the object store.
    if (isForeseen(error)) throw error;
    throw new BadBackup(
      /no identity matched/.test(messageOf(error))
        ? `${name} was not encrypted for a key in ${identity}: use the identity of one of its recipients`
        : `${name} is damaged: use another copy (${messageOf(error)})`,
    );
  }
}

async function decrypterOf(identity: string): Promise<Decrypter> {
  if (/AGE-SECRET-KEY-\w[\w-]{50}/.test(identity))
    throw new BadBackup("the identity is a secret key: put it into a file, and give the path of that");
  const text = asUtf8(await readFile(identity)).toString();
  if (/^(age-encryption\.org\/|\s*-----BEGIN AGE )/.test(text))
    throw new BadBackup(`${identity} is encrypted itself: decrypt it with age first`);
  const keys = text.match(/^AGE-SECRET-KEY-\S+/gm);
  if (keys === null)
    throw new BadBackup(
      `${identity} has no secret key: use the file that age-keygen wrote, without a passphrase`,
    );
  const decrypter = new Decrypter();
  try {
    for (const key of keys) decrypter.addIdentity(key);
  } catch {
    // The library's error would quote the key.
    throw new BadBackup(`a secret key in ${identity} is damaged: use another copy of that file`);
  }
  return decrypter;
}
