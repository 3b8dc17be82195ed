// The library's sentences as the program `synod` says them: with members, flags and commands.
import { join } from "node:path";
import { shellWord, synodCommand } from "../base/shell-words.js";
import { inWording, type Newcomer, type Wording } from "../library/for-products/errors.js";

/** How an operator knows the members. */
export interface Names {
  /** Of this member. */
  readonly own: string;
  nameOf(id: number): string;
  /** What `synod member replace` needs to find this very member. */
  handleOf(id: number): string;
}

/** For a command that has no cluster at hand. */
export const NO_NAMES: Names = { own: "NAME", nameOf: String, handleOf: () => "NAME" };

const STRANGER_REFUSES = "a member of another cluster refuses this member";

export function serverWording(names: Names = NO_NAMES): Wording {
  const replace = (who: string, cluster: string): string =>
    `run "${synodCommand("member replace", who)}" with the --endpoints of ${cluster}`;
  return {
    noun: "member",
    nameOf: (id) => names.nameOf(id),
    advice: {
      allowPlaintext: "--peer-allow-plaintext",
      skipAddressCheck: "--peer-skip-client-san-verification",
      setAddress: "give it an address (--initial-advertise-peer-urls)",
      createCluster: "use --initial-cluster-state new",
      joinCluster: "start it with --initial-cluster-state existing",
      startAlike:
        "the same members, token and quorum sizes, and if you restore a snapshot, with the same one and the same --bump-revision",
      replaceOusted: replace(names.own, "that cluster"),
      restoreSurvivor:
        'stop all members, run "synod snapshot save FILE --data-dir DIR" on the one whose data is to count, and restore a new cluster from that file',
      keepState: "find out whose state is right and restore the cluster from a snapshot of it",
      acceptReplay: "restore the cluster from a backup",
      resetTime: "restore the cluster from a backup",
    },
    replace: (id) => replace(id === undefined ? names.own : names.handleOf(id), "the other members"),
    admit: admittingCommand,
    leaveEtcd: (path) =>
      ". Move a running etcd with synod migrate, or a stopped one with: " +
      `synod snapshot restore ${shellWord(join(path, "member", "snap", "db"))} --data-dir NEW_DIR`,
    refusesStranger: (_self, _stranger, isForStranger) =>
      isForStranger ? STRANGER_REFUSES : "this member refuses a member of another cluster",
  };
}

/** The message of an error that the library has thrown outside of a running replica. */
export function messageForOperator(error: Error): string {
  return inWording(error, serverWording()).message;
}

function admittingCommand(how: "add" | "replace", { name, address, voters }: Newcomer): string {
  const urls = voters.flatMap(({ clientUrls = [] }) => clientUrls);
  const usesTls = voters.some(({ peerUrls = [] }) => peerUrls.some((url) => url.startsWith("https:")));
  return synodCommand(`member ${how}`, name ?? (how === "add" ? "NAME" : "ID"), [
    ...(address === undefined ? [] : [`--peer-urls=${usesTls ? "https" : "http"}://${address}`]),
    ...(urls.length === 0 ? [] : [`--endpoints=${urls.join(",")}`]),
  ]);
}
