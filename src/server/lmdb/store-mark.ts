// Files in the store's directory that tell the next start how the last process ended, because certain damage makes lmdb
// crash the process. Rule: the mark is durable before the store is opened. A second file says whether a scrub is
// reading. It is separate because a scrub has many steps, each of which may find old damage.
import { type FileHandle, open, readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isIoError, readAgain } from "../../base/io-error.js";
import { makeDirectory, removeFile, renameFile, syncDirectory } from "../../library/for-products/files.js";

/** If the process survives this long after opening the store, the store did not cause its death. */
const YOUNG_MS = 30_000;
const IN_PROGRESS = "1";
const IDLE = "0";
const MARK_NAME = "mark";
const SCRUB_NAME = "scrub";

/** Content of a file; null if it does not exist. */
type Text = string | typeof UNREADABLE | null;
/** The file exists, but the disk cannot read it. */
const UNREADABLE = Symbol("unreadable");

export interface Mark {
  /** `opening`: being opened. `young`: opened recently. `condemned`: found to be damaged. */
  readonly state: "opening" | "young" | "condemned";
  /** How many consecutive processes have died while `young`. */
  readonly deaths: number;
  /** Why the store was condemned. */
  readonly reason: string;
}

export class StoreMark {
  readonly #path: string;
  /** What the last process has left; null if it closed the store properly. */
  readonly found: Mark | null;
  /** The last process probably died during a step of a scrub. */
  readonly diedInScrub: boolean;
  /** Files that the disk cannot read. Each of them causes a check of the store. */
  readonly unreadable: readonly string[];
  readonly #scrubPath: string;
  /** Open as long as the store. Followed by its content, the content that it should have, and the write in progress. */
  #scrubFile: FileHandle | null = null;
  #scrubSays: string;
  #scrubWanted: string;
  #saying: Promise<void> | null = null;
  #isCondemned = false;
  #timer: NodeJS.Timeout | null = null;
  /** Writes run one at a time, in the order of the calls. */
  #written: Promise<void> = Promise.resolve();

  private constructor(directory: string, mark: Text, scrub: Text) {
    this.#path = join(directory, MARK_NAME);
    this.#scrubPath = join(directory, SCRUB_NAME);
    this.found = markIn(mark);
    this.diedInScrub = scrub === UNREADABLE || scrub === IN_PROGRESS;
    const isUnread = (text: Text) => text === UNREADABLE;
    this.unreadable = [...(isUnread(mark) ? [MARK_NAME] : []), ...(isUnread(scrub) ? [SCRUB_NAME] : [])];
    this.#scrubSays = IDLE;
    this.#scrubWanted = IDLE;
  }

  /** Reads the mark of the store in `directory`. Neither has to exist. */
  static async read(directory: string): Promise<StoreMark> {
    const mark = await textOf(join(directory, MARK_NAME));
    return new StoreMark(directory, mark, await textOf(join(directory, SCRUB_NAME)));
  }

  /** Creates the directory if necessary. Rejects if there is no space for the two files. */
  async opening(): Promise<void> {
    await makeDirectory(dirname(this.#path));
    await this.#write({ state: "opening", deaths: this.found?.deaths ?? 0, reason: "" });
    // Created before the first scrub, which then only overwrites one byte and needs no space.
    this.#scrubFile = await open(this.#scrubPath, "w", 0o600);
    try {
      await this.#scrubFile.write(IDLE, 0);
    } catch (error) {
      await this.#closeScrubFile();
      throw error;
    }
  }

  /**
   * Called at the beginning and end of each step of a scrub. The mark is not synced, because it only matters if the
   * process dies, not the machine. It is not awaited either, because while the disk is syncing this may take long, and
   * the replica would be blocked.
   */
  risks(isInProgress: boolean): void {
    this.#scrubWanted = isInProgress ? IN_PROGRESS : IDLE;
    this.#saying ??= this.#say();
  }

  async #say(): Promise<void> {
    try {
      while (this.#scrubFile !== null && this.#scrubSays !== this.#scrubWanted) {
        const text = this.#scrubWanted;
        await this.#scrubFile.write(text, 0);
        this.#scrubSays = text;
      }
    } catch {
      // Ignored: without the mark, the next start at worst checks an intact store, or misses a check.
    }
    this.#saying = null;
  }

  /** Called when the store is open. */
  async opened(): Promise<void> {
    await this.#write({ state: "young", deaths: (this.found?.deaths ?? 0) + 1, reason: "" });
    this.#timer = setTimeout(() => {
      this.#timer = null;
      // If this fails, the next start checks the store unnecessarily.
      this.clear().catch(() => {});
    }, YOUNG_MS);
    this.#timer.unref();
  }

  /** Marks the store as damaged, so that the next start sets it aside. */
  async condemn(reason: string): Promise<void> {
    this.#stopTimer();
    this.#isCondemned = true;
    await this.#write({ state: "condemned", deaths: 0, reason });
  }

  /** Called when the store is closed, whatever its condition. */
  async closed(): Promise<void> {
    this.#stopTimer();
    await this.#closeScrubFile();
    if (!this.#isCondemned) await this.clear();
  }

  /** Puts back the mark of the last process, because nothing was done about it. */
  async restore(): Promise<void> {
    this.#stopTimer();
    if (this.found === null) await this.clear();
    else await this.#write(this.found);
  }

  /** Removes the mark. */
  clear(): Promise<void> {
    return this.#inOrder(async () => {
      await removeFile(this.#path).catch(unlessMissing);
      await syncDirectory(dirname(this.#path));
    });
  }

  async #closeScrubFile(): Promise<void> {
    await this.#saying;
    await this.#scrubFile?.close();
    this.#scrubFile = null;
  }

  #stopTimer(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  #write(mark: Mark): Promise<void> {
    return this.#inOrder(async () => {
      const draft = `${this.#path}.new`;
      const file = await open(draft, "w", 0o600);
      try {
        await file.writeFile(`${JSON.stringify(mark)}\n`);
        await file.sync();
      } finally {
        await file.close();
      }
      await renameFile(draft, this.#path);
      await syncDirectory(dirname(this.#path));
    });
  }

  #inOrder(action: () => Promise<void>): Promise<void> {
    const done = this.#written.then(action);
    this.#written = done.catch(() => {});
    return done;
  }
}

function unlessMissing(error: NodeJS.ErrnoException): void {
  if (error.code !== "ENOENT") throw error;
}

async function textOf(path: string): Promise<Text> {
  try {
    return await readAgain(() => readFile(path, "utf8"));
  } catch (error) {
    if (isIoError(error)) return UNREADABLE;
    unlessMissing(error as NodeJS.ErrnoException);
    return null;
  }
}

/** If the mark is unreadable, something was started and not completed. */
function markIn(text: Text): Mark | null {
  if (text === null) return null;
  const unreadable: Mark = { state: "opening", deaths: 0, reason: "" };
  if (text === UNREADABLE) return unreadable;
  try {
    const { state, deaths, reason } = JSON.parse(text) as Partial<Mark>;
    const isKnown = state === "opening" || state === "young" || state === "condemned";
    return isKnown ? { state, deaths: Number(deaths) || 0, reason: String(reason) } : unreadable;
  } catch {
    return unreadable;
  }
}
