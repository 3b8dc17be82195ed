// Watches by what they want to see, so that a change finds those it concerns. Watches that want to see the same share
// one `Audience`: whatever is worked out for it is worked out once, however many they are.
import type { Bounds } from "../state/bounds.js";
import { KeyMap } from "../state/key-map.js";
import { type KeyRange, RangeTree } from "./range-tree.js";
import type { Interest, Watch } from "./watch.js";

export class Audience {
  readonly interest: Interest;
  readonly watches = new Set<Watch>();

  constructor(interest: Interest) {
    this.interest = interest;
  }
}

/** The audiences of one key or range. */
class WatchedRange implements KeyRange {
  readonly start: string;
  readonly end: string | null;
  audiences: Audience[] = [];

  constructor({ start, end }: Bounds) {
    this.start = start;
    this.end = end;
  }
}

export class WatchGroup {
  readonly #singles = new KeyMap<WatchedRange>();
  readonly #ranges = new KeyMap<WatchedRange>();
  readonly #tree = new RangeTree<WatchedRange>();
  readonly #watches = new Set<Watch>();

  get size(): number {
    return this.#watches.size;
  }

  has(watch: Watch): boolean {
    return this.#watches.has(watch);
  }

  [Symbol.iterator](): Iterator<Watch> {
    return this.#watches.values();
  }

  add(watch: Watch): void {
    const { interest } = watch;
    const { bounds } = interest;
    const [places, name] = this.#placesOf(bounds);
    let place = places.get(name);
    if (place === undefined) {
      place = new WatchedRange(bounds);
      places.set(name, place);
      if (!bounds.isSingle) this.#tree.add(place);
    }
    let audience = place.audiences.find((one) => isSame(one.interest, interest));
    if (audience === undefined) {
      audience = new Audience(interest);
      place.audiences.push(audience);
    }
    audience.watches.add(watch);
    this.#watches.add(watch);
  }

  delete(watch: Watch): void {
    if (!this.#watches.delete(watch)) return;
    const { interest } = watch;
    const [places, name] = this.#placesOf(interest.bounds);
    const place = places.get(name)!;
    const audience = place.audiences.find((one) => isSame(one.interest, interest))!;
    audience.watches.delete(watch);
    if (audience.watches.size > 0) return;
    place.audiences = place.audiences.filter((one) => one !== audience);
    if (place.audiences.length > 0) return;
    places.delete(name);
    if (!interest.bounds.isSingle) this.#tree.delete(place);
  }

  #placesOf({ start, end, isSingle }: Bounds): [KeyMap<WatchedRange>, string] {
    if (isSingle) return [this.#singles, start];
    return [this.#ranges, end === null ? `- ${start}` : `${start.length} ${start}${end}`];
  }

  /** Calls `visit` for each audience that a change of the key concerns, if it is one that the audience wants to see. */
  forEachConcerned(key: string, isPut: boolean, visit: (audience: Audience) => void): void {
    const visitPlace = ({ audiences }: WatchedRange): void => {
      for (const audience of audiences) {
        const { hidesPuts, hidesDeletes } = audience.interest;
        if (!(isPut ? hidesPuts : hidesDeletes)) visit(audience);
      }
    };
    const single = this.#singles.get(key);
    if (single !== undefined) visitPlace(single);
    this.#tree.forEachAround(key, visitPlace);
  }
}

function isSame(one: Interest, other: Interest): boolean {
  return (
    one.hidesPuts === other.hidesPuts &&
    one.hidesDeletes === other.hidesDeletes &&
    one.withPrevious === other.withPrevious
  );
}
