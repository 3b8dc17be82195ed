// The frames of a snapshot, whose state is kept readable until they end. Rule: the state is released however the frames
// end, even if they are abandoned before the first one was requested.

export class SnapshotFrames implements AsyncIterableIterator<Uint8Array> {
  readonly #frames: AsyncGenerator<Uint8Array>;
  readonly #letGo: () => void;
  #isHeld = true;

  /** `letGo` is called once, to release the state. */
  constructor(frames: AsyncGenerator<Uint8Array>, letGo: () => void) {
    this.#frames = frames;
    this.#letGo = letGo;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Uint8Array>> {
    try {
      const step = await this.#frames.next();
      if (step.done === true) this.#end();
      return step;
    } catch (error) {
      this.#end();
      throw error;
    }
  }

  /** A generator that has not started runs none of its code here, so it could not release the state itself. */
  async return(): Promise<IteratorResult<Uint8Array>> {
    const step = await this.#frames.return(undefined);
    this.#end();
    return step;
  }

  #end(): void {
    if (this.#isHeld) this.#letGo();
    this.#isHeld = false;
  }
}
