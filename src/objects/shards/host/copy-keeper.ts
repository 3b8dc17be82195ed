// Starts, restarts and deletes a node's copy of one shard. Rule: files are deleted only when a roster of the shard
// shows that their member was removed, or has another folder. Both are final, unlike the plan.
import { messageOf } from "../../../base/thrown.js";
import { MachineMismatch } from "../../../library/machine/machine.js";
import { Waiters } from "../../../library/replica/calls/waiters.js";
import { MemberRemoved } from "../../../library/replica/members/member-error.js";
import type { Share } from "../../machine/saved-objects.js";
import { isFormed, type ShardMember, type View } from "../mesh/view.js";
import { Copy, type HostOptions, idleReport } from "./copy.js";
import { findCopy, folderOf } from "./copy-folders.js";

const FIRST_RESTART_MS = 500;
const LONGEST_RESTART_MS = 30_000;

export class CopyKeeper {
  copy: Copy | null = null;
  readonly #shard: number;
  readonly #share: Share;
  readonly #options: HostOptions;
  readonly #waiters: Waiters;
  /** The members that this process has started. Whatever an old report says, none gets a second, empty folder. */
  readonly #started = new Set<number>();
  readonly #removed = new Set<number>();
  readonly #ended: Promise<void>;
  #view: View;
  #id = 0;
  #isClosing = false;

  /** `view` has a plan. */
  constructor(shard: number, view: View, share: Share, options: HostOptions) {
    this.#shard = shard;
    this.#view = view;
    this.#share = share;
    this.#options = options;
    this.#waiters = new Waiters(options.platform.clock);
    this.#ended = this.#keep();
  }

  know(view: View): void {
    this.#view = view;
    this.copy?.know(view);
    this.#waiters.wake();
  }

  close(): Promise<void> {
    this.#isClosing = true;
    this.#waiters.wake();
    return this.#ended;
  }

  async #keep(): Promise<void> {
    const { hub, folders, dataDir, platform } = this.#options;
    const [shard, clock] = [this.#shard, platform.clock];
    for (let restartMs = FIRST_RESTART_MS; !this.#isClosing; ) {
      const begun = clock.now();
      try {
        this.#id = (await findCopy(folders, dataDir, shard)) || (await this.#awaitPlace());
        if (!this.#isClosing) await this.#run(this.#id);
      } catch (error) {
        if (this.#isClosing) throw error;
        if (error instanceof MachineMismatch) return hub.fail(error);
        const folder = folderOf(dataDir, shard, this.#id);
        const text = `its copy on node ${this.#view.self} has stopped, and will restart (${messageOf(error)}); if this persists while other copies are serving, delete ${folder} to copy it again`;
        hub.publish(shard, { ...idleReport(shard, this.#view.self, this.#id, "failed"), alarms: [text] });
        hub.warn({ text: `shard ${shard}: ${text}`, error });
        if (clock.now() - begun > LONGEST_RESTART_MS) restartMs = FIRST_RESTART_MS;
        await this.#waiters.until(() => this.#isClosing, { at: clock.now() + restartMs });
        restartMs = Math.min(2 * restartMs, LONGEST_RESTART_MS);
      }
    }
  }

  /** Resolves with the id of the member that this node is to start without files. */
  async #awaitPlace(): Promise<number> {
    for (let toldLost: number | undefined; !this.#isClosing; ) {
      const view = this.#view;
      const { plan, self, isPlanConfirmed } = view;
      const founder = plan!.founders[this.#shard]!.indexOf(self) + 1;
      if (founder > 0 && isPlanConfirmed && !isFormed(plan) && !this.#started.has(founder)) return founder;
      const own = isFormed(plan) ? this.#ownMember : undefined;
      const lost = own !== undefined && (own.hasStarted || this.#started.has(own.id)) ? own.id : 0;
      if (own !== undefined && lost === 0) return own.id;
      if (lost !== toldLost)
        this.#options.hub.publish(
          this.#shard,
          lost === 0 ? null : idleReport(this.#shard, self, lost, "lost"),
        );
      toldLost = lost;
      await this.#waiters.until(() => this.#isClosing || this.#view !== view);
    }
    return 0;
  }

  /** This node's latest entry in any roster. */
  get #ownMember(): ShardMember | undefined {
    const { copies, self } = this.#view;
    return copies[this.#shard]!.flatMap(({ members }) => members)
      .filter(({ node, id }) => node === self && !this.#isRemoved(id))
      .sort((a, b) => b.id - a.id || Number(b.hasStarted) - Number(a.hasStarted))[0];
  }

  #isRemoved(id: number): boolean {
    const rosters = this.#view.copies[this.#shard]!;
    if (rosters.some(({ nextId, members }) => id < nextId && members.every((member) => member.id !== id)))
      this.#removed.add(id);
    return this.#removed.has(id);
  }

  /**
   * A node that loses a new folder may start the member again before it hears that the shard knows the first. The
   * second folder can never vote.
   */
  #hasWrongFolder({ network: { identity } }: Copy): boolean {
    if (identity === null) return false;
    const ours = this.#view.copies[this.#shard]!.filter(
      (copy) => copy.identity?.clusterId === identity.clusterId,
    );
    return ours
      .flatMap(({ members }) => members)
      .some(
        ({ id, diskId }) => id === identity.replica && diskId !== undefined && diskId !== identity.diskId,
      );
  }

  /** Resolves when the node closes, or the copy has been deleted. Rejects if it has failed. */
  async #run(id: number): Promise<void> {
    const { hub, folders, dataDir } = this.#options;
    const copy = new Copy(this.#shard, id, this.#view, this.#share, this.#options);
    const { replica } = copy;
    this.#started.add(id);
    this.copy = copy;
    copy.start();
    copy.publish();
    void replica.crashed.then(() => this.#waiters.wake());
    await this.#waiters.until(
      () => this.#isClosing || !replica.isOpen || this.#isRemoved(id) || this.#hasWrongFolder(copy),
    );
    const isWrong = this.#hasWrongFolder(copy);
    await replica.close().finally(() => {
      this.copy = null;
    });
    if (replica.failure instanceof MemberRemoved) this.#removed.add(id);
    const folder = folderOf(dataDir, this.#shard, id);
    if (isWrong)
      hub.warn({
        text: `shard ${this.#shard}: deleting ${folder}: it was created after this copy lost its data, so it can never vote`,
      });
    if (isWrong || this.#isRemoved(id)) await folders.remove(folder);
    else if (replica.failure !== null && !this.#isClosing) throw replica.failure;
  }
}
