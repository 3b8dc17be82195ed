// The settings with which a new member joins the cluster.
import type { Member } from "../../transport/proto/gen/rpc.js";
import { quote } from "../format/go-quote.js";

/** As variables, like etcdctl. */
export function settingsText(name: string, added: Member, members: readonly Member[]): string {
  const setting = (key: string, value: string): string => `ETCD_${key}=${quote(Buffer.from(value))}\n`;
  return [
    setting("NAME", name),
    setting("INITIAL_CLUSTER", initialCluster(name, added, members)),
    setting("INITIAL_ADVERTISE_PEER_URLS", added.peerURLs.join(",")),
    setting("INITIAL_CLUSTER_STATE", "existing"),
  ].join("");
}

/** As a command line. */
export function startCommand(name: string, added: Member, members: readonly Member[]): string {
  const words = ["synod", "serve", "--name", name, "--initial-cluster", initialCluster(name, added, members)];
  return [...words, "--initial-cluster-state", "existing"].map(shellWord).join(" ");
}

export function shellWord(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Without the member that is replaced. */
function initialCluster(name: string, added: Member, members: readonly Member[]): string {
  return members
    .filter(({ ID }) => ID !== added.replaces)
    .flatMap(({ ID, name: known, peerURLs }) =>
      peerURLs.map((url) => `${ID === added.ID ? name : known}=${url}`),
    )
    .join(",");
}
