// What the person at the playground can do to the cluster, as data and as text for links: `crash-3`, `propose-1-x`.
import type { ReplicaId } from "../../paxos/terms/ballot.js";

/** Mistakes that can be switched on, to see what the rules are good for. */
export const BUGS = ["ignoresVotes", "breaksPromises", "answersEarly"] as const;
export type Bug = (typeof BUGS)[number];

const LINK_STATES = ["up", "slow", "cut"] as const;
export type LinkState = (typeof LINK_STATES)[number];

const DISK_STATES = ["quick", "slow", "full"] as const;
export type DiskState = (typeof DISK_STATES)[number];

const CLOCK_STATES = ["right", "slow"] as const;
export type ClockState = (typeof CLOCK_STATES)[number];

export type Move =
  | { readonly kind: "propose"; readonly at: ReplicaId; readonly text: string }
  | { readonly kind: "lead" | "crash" | "restart" | "pause" | "resume" | "read"; readonly at: ReplicaId }
  | { readonly kind: "disk"; readonly at: ReplicaId; readonly state: DiskState }
  | { readonly kind: "clock"; readonly at: ReplicaId; readonly state: ClockState }
  | { readonly kind: "link"; readonly a: ReplicaId; readonly b: ReplicaId; readonly state: LinkState }
  /** All links of a replica. */
  | { readonly kind: "links"; readonly at: ReplicaId; readonly state: LinkState }
  /** Only these replicas reach each other; all other links are cut. */
  | { readonly kind: "group"; readonly ids: readonly ReplicaId[] }
  /** A message in flight, by its number, arrives at once or is lost. */
  | { readonly kind: "deliver" | "lose"; readonly flight: number }
  /** From now on, these replicas vote; the others only learn. The leader has to propose it. */
  | { readonly kind: "voters"; readonly ids: readonly ReplicaId[] }
  /** Whether leaders ask for leases. */
  | { readonly kind: "leases"; readonly isOn: boolean }
  | { readonly kind: "bug"; readonly bug: Bug; readonly isOn: boolean };

/** The longest command that can be typed; a link has to hold it. */
export const MAX_TEXT = 40;

export function writeMove(move: Move): string {
  switch (move.kind) {
    case "propose":
      return `propose-${move.at}-${encodeURIComponent(move.text)}`;
    case "link":
      return `link-${move.a}-${move.b}-${move.state}`;
    case "links":
    case "disk":
    case "clock":
      return `${move.kind}-${move.at}-${move.state}`;
    case "group":
    case "voters":
      return `${move.kind}-${move.ids.join("-")}`;
    case "deliver":
    case "lose":
      return `${move.kind}-${move.flight}`;
    case "leases":
      return `leases-${move.isOn ? "on" : "off"}`;
    case "bug":
      return `bug-${move.bug}-${move.isOn ? "on" : "off"}`;
    default:
      return `${move.kind}-${move.at}`;
  }
}

/** The inverse of `writeMove`; null if the text is not a move of a cluster with this many replicas. */
export function readMove(text: string, replicas: number): Move | null {
  const [kind = "", first = "", ...rest] = text.split("-");
  const second = rest.join("-");
  const number = /^\d{1,9}$/.test(first) ? Number(first) : 0;
  const isReplica = (id: number): boolean => id >= 1 && id <= replicas;
  switch (kind) {
    case "lead":
    case "crash":
    case "restart":
    case "pause":
    case "resume":
    case "read":
      return isReplica(number) && second === "" ? { kind, at: number } : null;
    case "propose": {
      const command = decodeText(second);
      return isReplica(number) && command !== null ? { kind, at: number, text: command } : null;
    }
    case "disk": {
      const state = DISK_STATES.find((name) => name === second);
      return isReplica(number) && state !== undefined ? { kind, at: number, state } : null;
    }
    case "clock": {
      const state = CLOCK_STATES.find((name) => name === second);
      return isReplica(number) && state !== undefined ? { kind, at: number, state } : null;
    }
    case "leases":
      return (first === "on" || first === "off") && second === "" ? { kind, isOn: first === "on" } : null;
    case "link": {
      const [, other, state] = /^(\d{1,9})-(up|slow|cut)$/.exec(second) ?? [];
      const b = Number(other);
      if (!isReplica(number) || !isReplica(b) || b === number) return null;
      return { kind, a: number, b, state: state as LinkState };
    }
    case "links": {
      const state = LINK_STATES.find((name) => name === second);
      return isReplica(number) && state !== undefined ? { kind, at: number, state } : null;
    }
    case "group":
    case "voters": {
      const ids = [first, ...rest].map(Number);
      return ids.every(isReplica) && new Set(ids).size === ids.length ? { kind, ids } : null;
    }
    case "deliver":
    case "lose":
      return number > 0 && second === "" ? { kind, flight: number } : null;
    case "bug": {
      const bug = BUGS.find((name) => name === first);
      if (bug === undefined || (second !== "on" && second !== "off")) return null;
      return { kind, bug, isOn: second === "on" };
    }
    default:
      return null;
  }
}

function decodeText(text: string): string | null {
  try {
    const decoded = decodeURIComponent(text);
    return decoded !== "" && decoded.length <= MAX_TEXT ? decoded : null;
  } catch (error) {
    if (error instanceof URIError) return null;
    throw error;
  }
}
