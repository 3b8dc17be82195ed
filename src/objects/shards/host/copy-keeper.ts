// Starts, restarts and deletes a node's copy of one shard. Rule: files are deleted only when a roster of the shard
// shows that their member was removed, or has another folder. Both are final, unlike the plan (H3).

import { assert } from "../../../base/assert.js";
import { messageOf } from "../../../base/thrown.js";
import { MachineMismatch, MemberRemoved } from "../../../library/for-products/errors.js";
import { Waiters } from "../../../library/for-products/replicas.js";
import { OUSTED_NAME, Ousted } from "../../../library/for-products/storage.js";
import type { Share } from "../../machine/saved-objects.js";
import { type CopyReport, idleReport, type ShardMember } from "../mesh/reports.js";
import { entryFor, type PlannedView } from "../mesh/view.js";
import { Copy, type HostOptions } from "./copy.js";
import { findCopy, folderOf, KEPT } from "./copy-folders.js";

const FIRST_RESTART_MS = 500;
const LONGEST_RESTART_MS = 30_000;
/** After an ordinary move, the reports of the other copies arrive within this time of the first. */
const CONFIRMATION_MS = 2000;

export class CopyKeeper {
  copy: Copy | null = null;
  readonly #shard: number;
  readonly #share: Share;
  readonly #options: HostOptions;
  readonly #waiters: Waiters;
  /** This process has started these members. Whatever an old report says, none gets a second, empty folder. */
  readonly #started = new Set<number>();
  readonly #removed = new Set<number>();
  readonly #ended: Promise<void>;
  #view: PlannedView;
  #id = 0;
  #isClosing = false;

  constructor(shard: number, view: PlannedView, share: Share, options: HostOptions) {
    this.#shard = shard;
    this.#view = view;
    this.#share = share;
    this.#options = options;
    this.#waiters = new Waiters(options.platform.clock);
    this.#ended = this.#keep();
  }

  onView(view: PlannedView): void {
    this.#view = view;
    this.copy?.onView(view);
    this.#waiters.wake();
  }

  close(): Promise<void> {
    this.#isClosing = true;
    this.#waiters.wake();
    return this.#ended;
  }

  async #keep(): Promise<void> {
    const { hub, folders, dataDir, platform } = this.#options;
    const { clock } = platform;
    const shard = this.#shard;
    for (let restartMs = FIRST_RESTART_MS; !this.#isClosing;) {
      const begun = clock.now();
      try {
        const found = await findCopy(folders, dataDir, shard);
        this.#id = found === 0 ? await this.#awaitPlace() : found;
        assert(found !== 0 || !this.#started.has(this.#id), "no member gets a second, empty folder");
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

  /** Resolves with the id of the member that this node is to start without files (H4); with 0 if it closes first. */
  async #awaitPlace(): Promise<number> {
    let reportedLost: number | undefined;
    while (!this.#isClosing) {
      const view = this.#view;
      const { self, stage, isPlanConfirmed } = view;
      const founder = entryFor(view.shards, this.#shard).founders.indexOf(self) + 1;
      const mayFound = isPlanConfirmed && stage === "forming";
      if (founder > 0 && mayFound && !this.#started.has(founder)) return founder;
      const own = stage === "formed" ? this.#ownMember : undefined;
      if (own !== undefined && !own.hasStarted && !this.#started.has(own.id)) return own.id;
      // A member that has started before has lost its files. The shard's leader then replaces it.
      const lost = own?.id ?? 0;
      if (lost !== reportedLost)
        this.#options.hub.publish(
          this.#shard,
          lost === 0 ? null : idleReport(this.#shard, self, lost, "lost"),
        );
      reportedLost = lost;
      await this.#waiters.until(() => this.#isClosing || this.#view !== view);
    }
    return 0;
  }

  /** Of this shard, on all connected nodes. */
  get #copies(): readonly CopyReport[] {
    return entryFor(this.#view.shards, this.#shard).copies;
  }

  /** This node's latest entry in any roster. */
  get #ownMember(): ShardMember | undefined {
    const { self } = this.#view;
    return this.#copies
      .flatMap(({ members }) => members)
      .filter(({ node, id }) => node === self && !this.#isRemoved(id))
      .sort((a, b) => b.id - a.id || Number(b.hasStarted) - Number(a.hasStarted))[0];
  }

  #isRemoved(id: number): boolean {
    if (
      this.#copies.some(({ nextId, members }) => id < nextId && members.every((member) => member.id !== id))
    )
      this.#removed.add(id);
    return this.#removed.has(id);
  }

  /**
   * A node that loses a new folder may start the member again before it hears that the shard knows the first. The
   * second folder can never vote.
   */
  #hasWrongFolder({ network: { identity } }: Copy): boolean {
    if (identity === null) return false;
    const ours = this.#copies.filter((copy) => copy.identity?.clusterId === identity.clusterId);
    return ours
      .flatMap(({ members }) => members)
      .some(
        ({ id, diskId }) => id === identity.replica && diskId !== undefined && diskId !== identity.diskId,
      );
  }

  /**
   * One roster may be of a history that will lose (G12). So this takes the copy's own, or else those of all other
   * connected copies, of which one must have a leader.
   */
  #hasSurelyNoVote(id: number, { network: { identity } }: Copy): boolean {
    const isThisCopy = (member: ShardMember): boolean =>
      member.id === id && (identity === null || (member.diskId ?? identity.diskId) === identity.diskId);
    const deniesVote = ({ members }: CopyReport): boolean =>
      !members.some((member) => member.isVoter && isThisCopy(member));
    const joined = this.#copies.filter(({ nextId }) => nextId > 0);
    const own = joined.find(({ node }) => node === this.#view.self);
    if (own !== undefined && deniesVote(own)) return true;
    const others = joined.filter((copy) => copy !== own);
    return others.every(deniesVote) && others.some(({ leader }) => leader !== 0);
  }

  /** Resolves when the node closes, or the copy has been deleted or set aside. Rejects if it has failed. */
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
    const isOut = isWrong || this.#isRemoved(id) || replica.failure instanceof MemberRemoved;
    const isConfirmed = (): boolean => this.#hasSurelyNoVote(id, copy);
    if (isOut && !isConfirmed()) {
      const at = replica.clock.now() + CONFIRMATION_MS;
      await this.#waiters.until(() => this.#isClosing || isConfirmed(), { at });
    }
    const mayDelete = isConfirmed();
    await copy.group.runner
      .closeWith(() => replica.close())
      .finally(() => {
        this.copy = null;
      });
    if (replica.failure instanceof MemberRemoved) this.#removed.add(id);
    const folder = folderOf(dataDir, this.#shard, id);
    if (replica.failure instanceof Ousted && replica.failure.isForked) return this.#setAside(folder);
    if (isWrong && mayDelete)
      hub.warn({
        text: `shard ${this.#shard}: deleting ${folder}: it was created after this copy lost its data, so it can never vote`,
      });
    if (isWrong || this.#isRemoved(id)) {
      await (mayDelete ? folders.remove(folder) : folders.rename(folder, folder + KEPT));
      if (!mayDelete)
        hub.warn({
          text:
            `shard ${this.#shard}: another copy says that the one here is no longer a member, which is not confirmed, ` +
            `so its files are now in ${folder}${KEPT}: delete them once the shard serves and lacks no writes`,
        });
    } else if (replica.failure !== null && !this.#isClosing) throw replica.failure;
  }

  /** From then on, the copy counts as lost, and the shard's leader replaces it (G12). */
  async #setAside(folder: string): Promise<void> {
    const kept = `${folder}.${OUSTED_NAME}`;
    await this.#options.folders.rename(folder, kept);
    this.#options.hub.warn({
      code: "FORKED",
      text:
        `shard ${this.#shard}: a majority of its copies has another history than the one here, as happens after going back to copies of disks, ` +
        `so it is copied again. Writes that only this copy had are now in ${kept}`,
    });
  }
}
