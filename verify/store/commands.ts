// The log that both stores of a run execute, and the history of keys that follows from it. Few keys get most changes,
// and compactions stay close to the present, so that histories are being freed while they are read.
import { bytesOfLatin1 } from "../../src/base/latin1.js";
import type { Random } from "../../src/base/random.js";
import type { KvMachine } from "../../src/server/kv/machine.js";
import * as requests from "../../src/server/kv/requests/requests-for-tests.js";
import type { ClientCommand, KvCommand, KvResult } from "../../src/server/kv/state/commands.js";
import { Permission } from "../../src/transport/proto/gen/permission.js";
import { KeyHistory } from "../sim/observer/key-history.js";

const LEASES = 5;
const BALLOT = 1;
/** Too long for a pack, and for a page of lmdb. */
const LONG_VALUE = 5_000;

export interface Entry {
  readonly command: KvCommand;
  readonly result: KvResult;
}

export class Commands {
  readonly history = new KeyHistory();
  readonly #entries: Entry[] = [];
  readonly #random: Random;
  readonly #steady: KvMachine;
  readonly #keys: number;
  /** Of a hundred commands, so many are compactions, and so many delete a key. */
  readonly #compactions: number;
  readonly #deletes: number;
  readonly #sessions: number[] = [];

  /** `steady` is an empty store that nothing disturbs. Its results are the right ones. */
  constructor(random: Random, steady: KvMachine) {
    this.#random = random;
    this.#steady = steady;
    this.#keys = 2 + random.below(random.below(2) === 0 ? 5 : 40);
    this.#compactions = 1 + random.below(8);
    this.#deletes = 15 + random.below(45);
  }

  /** Slots are counted from 1, and each has one command. The log grows when its end is reached. */
  at(slot: number): Entry {
    while (this.#entries.length < slot) {
      const command = this.#draw();
      const result = this.#steady.apply(command);
      if (result.kind === "sessionOpen") this.#sessions.push(result.id);
      this.history.add(command.kind === "sessionWrite" ? command.command : command, result);
      this.#entries.push({ command, result });
    }
    return this.#entries[slot - 1]!;
  }

  /** Lower keys come up more often. */
  key(random = this.#random): string {
    return `k${String(Math.floor(this.#keys * random.next() ** 2)).padStart(2, "0")}`;
  }

  #value(): string {
    const random = this.#random;
    return `${this.#entries.length}`.padEnd(random.below(random.below(30) === 0 ? LONG_VALUE : 40), ".");
  }

  #lease(): bigint {
    return BigInt(1 + this.#random.below(LEASES));
  }

  #draw(): KvCommand {
    const random = this.#random;
    const slot = this.#entries.length + 1;
    if (slot === 1) return { kind: "leaseTimes", ballot: BALLOT };
    if (random.below(100) < this.#compactions)
      return requests.compact(this.history.revision - random.below(30));
    const choice = random.below(100);
    if (choice < 5) return { kind: "leaseGrant", request: { ID: this.#lease(), TTL: 60 } };
    if (choice < 8) {
      const leases = this.#someLeases();
      return { kind: "leaseExpiry", ballot: BALLOT, leases, inOneRevision: random.below(2) === 0 };
    }
    if (choice < 10) {
      const leases = this.#someLeases().map((lease) => ({ ...lease, remainingMs: 1_000 * random.below(3) }));
      return { kind: "leaseCheckpoint", ballot: BALLOT, number: slot, leases };
    }
    if (choice < 12) return { kind: "sessionOpen", id: slot };
    if (choice < 14) return this.#changeOfRoles();
    if (choice >= 24 || this.#sessions.length === 0) return this.#write();
    const session = this.#sessions[random.below(this.#sessions.length)]!;
    const write = { session, number: slot, settled: Math.max(0, slot - 1 - random.below(50)) };
    return { kind: "sessionWrite", write, command: this.#write() };
  }

  #someLeases(): { id: bigint; grant: number }[] {
    const some = [...this.#steady.leases.values()].filter(() => this.#random.below(2) === 0);
    return some.map(({ id, grant }) => ({ id, grant }));
  }

  #changeOfRoles(): KvCommand {
    const action = this.#random.below(3) === 0 ? "roleDelete" : "roleAdd";
    const unused = { user: "", hash: "", noPassword: false, secret: bytesOfLatin1("") };
    const permission = Permission.fromPartial({});
    return {
      kind: "accounts",
      order: { ...unused, permission, action, role: `role${this.#random.below(4)}` },
    };
  }

  #write(): ClientCommand {
    const random = this.#random;
    const prevKv = random.below(4) === 0;
    if (random.below(100) < this.#deletes) return requests.del(this.key(), "", prevKv);
    const choice = random.below(100);
    if (choice < 3) return requests.del(this.key(), random.below(2) === 0 ? "\0" : this.key(), prevKv);
    if (choice < 15) return this.#transaction();
    return requests.put(this.key(), this.#value(), { prevKv, lease: choice < 40 ? this.#lease() : 0n });
  }

  /** Changes many keys in one revision. A delete from a key to the end may be followed by puts in that range. */
  #transaction(): ClientCommand {
    const random = this.#random;
    const keys = new Set(Array.from({ length: 1 + random.below(12) }, () => this.key()));
    const ops = [...keys].map((key) =>
      random.below(4) === 0
        ? { requestDeleteRange: requests.deleteRequest(key) }
        : { requestPut: requests.putRequest(key, this.#value()) },
    );
    const wipe =
      random.below(8) === 0 ? [{ requestDeleteRange: requests.deleteRequest(this.key(), "\0") }] : [];
    const read = { requestRange: requests.range(this.key(), { rangeEnd: "\0" }) };
    const exists = requests.compare(this.key(), {
      result: 1,
      version: 0,
      rangeEnd: bytesOfLatin1(this.key()),
    });
    return requests.txn([exists], [...wipe, ...ops, read], ops.toReversed());
  }
}
