// The proxies through which commands and queries see objects and arrays. The target of each is a shadow, not the object
// itself, so that a command can freeze what it sees, as immer does, without freezing the state.
import { describeKey } from "../plain.js";
import { isIndex } from "../storable.js";
import { MOST_HOLES, SPARSE } from "./content.js";
import { type Journal, type Owner, type Ownership, RAW } from "./journal.js";

const OWNER: unique symbol = Symbol("owner");

type Fields = Record<PropertyKey, unknown>;
/** It has `RAW` until it is locked; from then on it has the fields themselves. */
type Shadow = Fields & { [RAW]?: Fields; [OWNER]?: Owner | null };

/** Node.js prints the target of a proxy, unless that has this method. */
export const INSPECT: unique symbol = Symbol.for("nodejs.util.inspect.custom");

class ObjectShadow {
  [INSPECT](): object {
    return { ...this };
  }
}

class ArrayShadow extends Array<unknown> {
  [INSPECT](): object {
    return this.slice();
  }
}

export interface WrapperPorts {
  readonly journal: Journal & Ownership;
  /** Throws an error that begins with the path of the object behind `view`. */
  refuse(view: unknown, what: string): never;
  /** The wrapper of `raw` is frozen, sealed or not extensible, and must not outlast the command. */
  onLocked(raw: object): void;
}

/** The objects behind locked shadows. */
const locked = new WeakMap<object, Fields>();

export class Wrappers implements ProxyHandler<Shadow> {
  readonly #inner: ProxyHandler<Fields>;
  readonly #ports: WrapperPorts;

  /** `inner` handles the objects themselves. */
  constructor(inner: object, ports: WrapperPorts) {
    this.#inner = inner;
    this.#ports = ports;
  }

  wrap(raw: object): object {
    const shadow = (Array.isArray(raw) ? new ArrayShadow() : new ObjectShadow()) as unknown as Shadow;
    shadow[RAW] = raw as Fields;
    shadow[OWNER] = this.#ports.journal.owner;
    return new Proxy(shadow, this);
  }

  #detour(shadow: Shadow): object | null {
    const owner = shadow[OWNER];
    return owner ? this.#ports.journal.detour(owner, rawBehind(shadow)) : null;
  }

  get(shadow: Shadow, key: string | symbol, receiver: unknown): unknown {
    const detour = this.#detour(shadow);
    if (detour !== null) return Reflect.get(detour, key);
    const raw = shadow[RAW];
    if (raw !== undefined) return this.#inner.get!(raw, key, receiver);
    return key === RAW ? locked.get(shadow) : shadow[key];
  }

  has(shadow: Shadow, key: string | symbol): boolean {
    const detour = this.#detour(shadow);
    if (detour !== null) return Reflect.has(detour, key);
    const raw = shadow[RAW];
    return raw === undefined ? key in shadow : (this.#inner.has?.(raw, key) ?? key in raw);
  }

  ownKeys(shadow: Shadow): ArrayLike<string | symbol> {
    const detour = this.#detour(shadow);
    if (detour !== null) return Reflect.ownKeys(detour);
    const raw = shadow[RAW];
    return raw === undefined ? Reflect.ownKeys(shadow) : (this.#inner.ownKeys?.(raw) ?? Reflect.ownKeys(raw));
  }

  getOwnPropertyDescriptor(shadow: Shadow, key: string | symbol): PropertyDescriptor | undefined {
    const detour = this.#detour(shadow);
    if (detour !== null) return Reflect.getOwnPropertyDescriptor(detour, key);
    const raw = shadow[RAW];
    if (raw === undefined) return Reflect.getOwnPropertyDescriptor(shadow, key);
    return this.#inner.getOwnPropertyDescriptor!(raw, key);
  }

  getPrototypeOf(shadow: Shadow): object | null {
    return Reflect.getPrototypeOf(shadow[RAW] ?? shadow);
  }

  set(shadow: Shadow, key: string | symbol, value: unknown, receiver: unknown): boolean {
    const detour = this.#detour(shadow);
    if (detour !== null) return Reflect.set(detour, key, value);
    const raw = rawBehind(shadow);
    // An object that has this one as its prototype gets a field of its own.
    if (this.#ports.journal.shown(raw) !== receiver) return Reflect.set({}, key, value, receiver);
    this.#checkChange(raw, key, value);
    if (shadow[RAW] === undefined && !Reflect.set(shadow, key, value)) return false;
    return this.#inner.set!(raw, key, value, receiver);
  }

  deleteProperty(shadow: Shadow, key: string | symbol): boolean {
    const detour = this.#detour(shadow);
    if (detour !== null) return Reflect.deleteProperty(detour, key);
    this.#ports.journal.willChange();
    if (shadow[RAW] === undefined && !Reflect.deleteProperty(shadow, key)) return false;
    return this.#inner.deleteProperty!(rawBehind(shadow), key);
  }

  defineProperty(shadow: Shadow, key: string | symbol, descriptor: PropertyDescriptor): boolean {
    const detour = this.#detour(shadow);
    if (detour !== null) return Reflect.defineProperty(detour, key, descriptor);
    const raw = rawBehind(shadow);
    const isLocked = shadow[RAW] === undefined;
    const after = { ...this.getOwnPropertyDescriptor(shadow, key), ...descriptor };
    const isFree = after.writable === true && (after.configurable === true || key === "length");
    const isVisible = after.enumerable === true || (key === "length" && Array.isArray(raw));
    if ("get" in after || "set" in after || !isVisible || !(isFree || isLocked)) {
      this.#refuse(
        raw,
        `can have only plain fields, so ${describeKey(String(key))} cannot be defined like this`,
      );
    }
    // Freezing changes only the flags.
    if (isLocked && !("value" in descriptor)) return Reflect.defineProperty(shadow, key, descriptor);
    this.#checkChange(raw, key, after.value);
    if (isLocked && !Reflect.defineProperty(shadow, key, descriptor)) return false;
    return this.#inner.defineProperty!(raw, key, { value: after.value });
  }

  setPrototypeOf(shadow: Shadow, prototype: object | null): boolean {
    return (
      prototype === this.getPrototypeOf(shadow) ||
      this.#refuse(rawBehind(shadow), "cannot get another prototype")
    );
  }

  /** A proxy can be locked only together with its target, which must then have the same fields. */
  preventExtensions(shadow: Shadow): boolean {
    const raw = shadow[RAW];
    if (raw === undefined) return true;
    for (const key of Array.from(this.ownKeys(shadow))) {
      Reflect.defineProperty(shadow, key, this.getOwnPropertyDescriptor(shadow, key)!);
    }
    delete shadow[RAW];
    delete shadow[OWNER];
    locked.set(shadow, raw);
    this.#ports.onLocked(raw);
    Reflect.setPrototypeOf(shadow, Reflect.getPrototypeOf(raw));
    return Reflect.preventExtensions(shadow);
  }

  /** Refuses what a snapshot would lose. */
  #checkChange(raw: Fields, key: string | symbol, value: unknown): void {
    this.#ports.journal.willChange();
    if (typeof key === "symbol") this.#refuse(raw, "cannot have a symbol as a key");
    if (key === "__proto__") this.#refuse(raw, 'cannot have the key "__proto__"');
    if (!Array.isArray(raw)) return;
    if (key !== "length" && !isIndex(key))
      this.#refuse(raw, `is an array, and cannot have a property named ${JSON.stringify(key)}`);
    if (Number(key === "length" ? value : key) > raw.length + MOST_HOLES) this.#refuse(raw, SPARSE);
  }

  #refuse(raw: object, what: string): never {
    return this.#ports.refuse(this.#ports.journal.shown(raw), what);
  }
}

function rawBehind(shadow: Shadow): Fields {
  return shadow[RAW] ?? locked.get(shadow)!;
}
