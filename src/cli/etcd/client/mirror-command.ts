// `make-mirror`: copies the keys of one cluster to another, and then every change, until it is interrupted.
import { Command, Option } from "commander";
import { Compacted } from "../../../client/api/errors.js";
import { writeSessionsOf } from "../../../client/calls/open-sessions.js";
import { Event_EventType } from "../../../transport/proto/gen/kv.js";
import { KVDefinition, RangeRequest, RequestOp } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { integerFlag } from "../../format/go-numbers.js";
import { splitList } from "../../format/lists.js";
import { StageLine } from "../../format/stage-line.js";
import { bytesOfText } from "../../format/utf8.js";
import { type Connection, fail } from "./connection.js";
import { type KeyRange, keyRange } from "./key-ranges.js";
import { type ClientFlags, connectionOf, withConnection } from "./session.js";
import { storeOf } from "./store.js";
import { loginOf } from "./user-flags.js";

const PAGE_KEYS = 1_000;
/** Of a transaction with existing keys. Well below the largest request that servers accept by default. */
const BATCH_BYTES = 512 << 10;
const COUNT_MS = 30_000;

const HELP = `
The source is --endpoints; either cluster may be Synod or etcd. Values are copied, but not revisions, leases or users,
and keys only in the destination are kept. Each later revision becomes one transaction, unless it has more than
--max-txn-ops changes. Outside of a terminal, the number of copied keys and changes is printed every 30 seconds.`;

interface MirrorFlags extends ClientFlags {
  readonly prefix: string;
  readonly rev: number;
  readonly maxTxnOps: number;
  readonly destPrefix?: string;
  readonly noDestPrefix?: boolean;
  readonly destCacert?: string;
  readonly destCert?: string;
  readonly destKey?: string;
  readonly destInsecureTransport?: boolean;
  readonly destUser?: string;
  readonly destPassword?: string;
}

export function makeMirror(): Command {
  const noPrefix = new Option("--no-dest-prefix", "remove --prefix from the keys in the destination");
  // Commander would take it for the opposite of --dest-prefix.
  noPrefix.negate = false;
  const command = new Command("make-mirror")
    .usage("[options] <destination>")
    .argument("[destination]", "endpoints of the other cluster, separated by commas")
    .allowExcessArguments()
    .option("--prefix <prefix>", "copy only the keys with this prefix", "")
    .option("--dest-prefix <prefix>", "replace --prefix with this in the destination")
    .addOption(noPrefix)
    .option("--rev <revision>", "copy only the changes from this revision on", integerFlag("--rev"), 0)
    .option(
      "--max-txn-ops <count>",
      "maximum number of changes per transaction",
      integerFlag("--max-txn-ops"),
      128,
    )
    .option("--dest-cacert <file>", "--cacert for the destination")
    .option("--dest-cert <file>", "--cert for the destination")
    .option("--dest-key <file>", "--key for the destination")
    .option("--dest-insecure-transport", "--insecure-transport for the destination (default: true)")
    .addOption(new Option("--no-dest-insecure-transport").hideHelp())
    .option("--dest-user <name[:password]>", "--user for the destination")
    .option("--dest-password <password>", "--password for the destination")
    .addHelpText("after", HELP);
  return command.action(async () => {
    const flags = command.optsWithGlobals<MirrorFlags>();
    const endpoints = splitList(command.args[0] ?? "");
    if (command.args.length !== 1 || endpoints.length === 0) {
      throw new UsageError("make-mirror takes one destination argument");
    }
    if (flags.noDestPrefix && flags.destPrefix) {
      throw new UsageError(
        "`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one",
      );
    }
    if (flags.maxTxnOps < 1) throw new UsageError(`--max-txn-ops is ${flags.maxTxnOps}; use a number from 1`);
    if (flags.rev < 0) throw new UsageError(`--rev is ${flags.rev}; use a revision, or 0 to copy all keys`);
    refuseLoop(flags, endpoints);
    const destination = await destinationOf(flags, endpoints);
    try {
      await withConnection(flags, (source) => new Mirror(source, destination, flags).run());
    } finally {
      destination.close();
    }
  });
}

function newPrefixOf({ prefix, destPrefix, noDestPrefix }: MirrorFlags): string {
  return noDestPrefix ? "" : destPrefix || prefix;
}

/** By the addresses, because different clusters have the same id if they have the same settings. */
function refuseLoop(flags: MirrorFlags, destinations: readonly string[]): void {
  const address = (endpoint: string): string =>
    endpoint.replace(/^https?:\/\//, "").replace(/^localhost:/, "127.0.0.1:");
  const shared = destinations.find((one) => flags.endpoints.map(address).includes(address(one)));
  if (shared === undefined || !newPrefixOf(flags).startsWith(flags.prefix)) return;
  throw new UsageError(
    `${shared} is also the source, so the mirror would copy its own writes for ever; name the source with --endpoints`,
  );
}

/** It gets neither the credentials nor the TLS settings of the source. */
async function destinationOf(flags: MirrorFlags, endpoints: readonly string[]): Promise<Connection> {
  const tls = { ca: flags.destCacert, cert: flags.destCert, key: flags.destKey };
  if ((tls.cert === undefined) !== (tls.key === undefined)) {
    throw new UsageError("--dest-cert and --dest-key must be used together");
  }
  const usesTls = flags.destInsecureTransport === false || (tls.ca ?? tls.cert) !== undefined;
  const login = await loginOf({
    user: flags.destUser,
    password: flags.destPassword,
    clusterName: "the destination",
  });
  const destination = await connectionOf(flags, {
    endpoints,
    tls,
    usesTls,
    login,
    serverName: undefined,
    flagStart: "--dest-",
  });
  // A write that is repeated without a session could take effect after a later one.
  destination.calls.sessions = writeSessionsOf(destination.calls);
  return destination;
}

class Mirror {
  readonly #source: Connection;
  readonly #destination: Connection;
  readonly #flags: MirrorFlags;
  readonly #span: KeyRange;
  readonly #prefixBytes: number;
  readonly #newPrefix: Uint8Array;
  readonly #line = new StageLine(process.stderr);
  #count = 0;

  constructor(source: Connection, destination: Connection, flags: MirrorFlags) {
    this.#source = source;
    this.#destination = destination;
    this.#flags = flags;
    this.#span = keyRange(flags.prefix, undefined, { prefix: true });
    this.#prefixBytes = bytesOfText(flags.prefix).length;
    this.#newPrefix = bytesOfText(newPrefixOf(flags));
  }

  async run(): Promise<void> {
    const timer = process.stdout.isTTY ? undefined : setInterval(() => console.log(this.#count), COUNT_MS);
    try {
      // Fails at once if the destination cannot be reached, even if there is nothing to copy yet.
      await this.#write([]);
      await this.#follow(this.#flags.rev > 1 ? this.#flags.rev : (await this.#copyKeys()) + 1);
    } finally {
      clearInterval(timer);
      this.#line.end();
    }
  }

  /** Returns the revision that it has copied. */
  async #copyKeys(): Promise<number> {
    const read = (fields: Partial<RangeRequest>) =>
      this.#source.read(
        KVDefinition,
        KVDefinition.methods.range,
        RangeRequest.fromPartial({ ...this.#span, ...fields }),
      );
    const { header, count } = await read({ countOnly: true });
    const { revision } = header!;
    for (let { key } = this.#span; ;) {
      const { kvs, more } = await read({ key, revision, limit: PAGE_KEYS });
      let batch: RequestOp[] = [];
      let bytes = 0;
      for (const kv of kvs) {
        const size = kv.key.length + kv.value.length;
        if (batch.length > 0 && (batch.length >= this.#flags.maxTxnOps || bytes + size > BATCH_BYTES)) {
          await this.#write(batch);
          batch = [];
          bytes = 0;
        }
        batch.push(this.#operation(kv.key, kv.value));
        bytes += size;
      }
      if (batch.length > 0) await this.#write(batch);
      if (!more) return revision;
      this.#line.show({ text: `copying ${count} keys`, percent: Math.floor((100 * this.#count) / count) });
      key = Buffer.concat([kvs.at(-1)!.key, Uint8Array.of(0)]);
    }
  }

  async #follow(startRevision: number): Promise<void> {
    const { maxTxnOps } = this.#flags;
    let next = startRevision;
    const show = (): void =>
      this.#line.show({ text: `copied ${this.#count} keys and changes; waiting for revision ${next}` });
    show();
    try {
      const watch = storeOf(this.#source, this.#flags).watchSpan(this.#span, { startRevision });
      for await (const { events } of watch.responses()) {
        let batch: RequestOp[] = [];
        for (const [i, { type, kv }] of events.entries()) {
          batch.push(this.#operation(kv!.key, type === Event_EventType.DELETE ? null : kv!.value));
          const endsRevision = events[i + 1]?.kv?.modRevision !== kv!.modRevision;
          if (!endsRevision && batch.length < maxTxnOps) continue;
          await this.#write(batch);
          batch = [];
          if (endsRevision) next = kv!.modRevision + 1;
        }
        if (process.stderr.isTTY) show();
      }
    } catch (error) {
      if (error instanceof CommandFailed) {
        throw new CommandFailed(`${error.message}\nHint: continue with --rev ${next}`, error.status);
      }
      if (!(error instanceof Compacted)) fail(error);
      throw new CommandFailed(
        "etcdserver: mvcc: required revision has been compacted\nHint: empty the destination, and start again without --rev",
      );
    }
  }

  /** Without a value, it deletes the key. */
  #operation(sourceKey: Uint8Array, value: Uint8Array | null): RequestOp {
    const key = Buffer.concat([this.#newPrefix, sourceKey.subarray(this.#prefixBytes)]);
    if (key.length === 0) {
      throw new CommandFailed(
        `the key "${this.#flags.prefix}" would be empty with --no-dest-prefix; use --dest-prefix`,
      );
    }
    return RequestOp.fromPartial(
      value === null ? { requestDeleteRange: { key } } : { requestPut: { key, value } },
    );
  }

  async #write(success: RequestOp[]): Promise<void> {
    const request = { compare: [], success, failure: [] };
    await this.#destination.write(KVDefinition, KVDefinition.methods.txn, request).catch((error: unknown) => {
      if (!(error instanceof CommandFailed)) throw error;
      throw new CommandFailed(`cannot write to the destination: ${error.message}`, error.status);
    });
    this.#count += success.length;
  }
}
