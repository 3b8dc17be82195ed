// Checks public keys of age without loading its library, so that a typing error stops the start and not the backups.

const ALPHABET = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
const GENERATOR = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];
/** For keys of 32 and 1,216 bytes, with the checksum. */
const LETTERS: Readonly<Record<string, number>> = { age: 58, age1pq: 1952 };

/** Null if all are valid. It does not repeat a key, which may be a secret one by mistake. */
export function recipientsRefusal(recipients: readonly unknown[]): string | null {
  const wrong = recipients.findIndex((key) => typeof key !== "string" || !isRecipient(key));
  if (wrong >= 0)
    return `key ${wrong + 1} is not a public key of age; use what age-keygen -y prints, which begins with age1`;
  const isPostQuantum = recipients.map((key) => String(key).startsWith("age1pq1"));
  if (!isPostQuantum.includes(true) || !isPostQuantum.includes(false)) return null;
  return `key ${isPostQuantum.indexOf(true) + 1} is post-quantum, but key ${isPostQuantum.indexOf(false) + 1} is not, and would undo that protection; use keys of one kind`;
}

/** Keys are written in Bech32 (BIP 173), which ends with a checksum. */
function isRecipient(key: string): boolean {
  const [, label, data = ""] = new RegExp(`^(age|age1pq)1([${ALPHABET}]{58,})$`).exec(key) ?? [];
  if (label === undefined || data.length !== LETTERS[label]) return false;
  const codes = [...Buffer.from(label)];
  const digits = [...data].map((letter) => ALPHABET.indexOf(letter));
  let sum = 1;
  for (const digit of [...codes.map((code) => code >> 5), 0, ...codes.map((code) => code & 31), ...digits]) {
    const terms = GENERATOR.filter((_, bit) => (sum >> (25 + bit)) & 1);
    sum = terms.reduce((all, term) => all ^ term, ((sum & 0x1ffffff) << 5) ^ digit);
  }
  return sum === 1;
}
