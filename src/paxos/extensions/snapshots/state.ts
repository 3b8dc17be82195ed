// Snapshots. Without them, every replica would keep its whole log for ever, because another replica might ask for any
// chosen value.
//
// A replica drops the start of its log once its state is on disk. If another replica asks for those slots, it gets a
// snapshot of the state instead (A5, L4). The program that runs the core copies the snapshot; the core only hears that
// one is offered, and that one is installed.

export class Snapshots {
  /**
   * This replica was offered a snapshot that it needs, and does not run for leader before this time. 0 if there was no
   * offer since the last snapshot was installed.
   */
  offeredUntil = 0;

  copy(): Snapshots {
    return Object.assign(new Snapshots(), this);
  }
}
