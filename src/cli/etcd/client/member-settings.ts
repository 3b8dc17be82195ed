// The settings with which a new member joins the cluster. Rule: a shell and `synod serve` accept them as they are
// printed, whatever state the other members are in, and on a machine that they share.
import { hostPortText, isLoopback } from "../../../base/host-port.js";
import { shellWord, synodCommand } from "../../../base/shell-words.js";
import type { Member, MemberListResponse } from "../../../transport/proto/gen/rpc.js";
import { type HostUrl, isWildcard, listenHost, parseClientUrl } from "../../daemon/urls.js";
import { UsageError } from "../../failures.js";
import { nameOf } from "../print/cluster-notes.js";

export interface Newcomer {
  readonly name: string;
  readonly added: Member;
  /** With or without the new member. */
  readonly list: MemberListResponse;
}

const urlOf = (text: string): HostUrl => parseClientUrl(text, "the member list");
const peerUrlOf = ({ peerURLs }: Member): HostUrl => urlOf(peerURLs[0]!);
const hasPort = (url: string): boolean => urlOf(url).path === undefined;
const isSecure = (url: string): boolean => /^(?:https|unixs):/i.test(url);

/** Throws a `UsageError` if `--initial-cluster` cannot have this name. */
export function checkName(name: string): void {
  if (name !== "" && name === name.trim() && !/[,=\p{Cc}]/u.test(name)) return;
  throw new UsageError(
    `${JSON.stringify(name)} cannot be a member's name: use one without commas, equals signs, control characters and spaces at its ends`,
  );
}

/** Throws a `UsageError` if no member of this cluster could start with these URLs. */
export function checkPeerUrls(urls: readonly string[], { members, acceptQuorum }: MemberListResponse): void {
  for (const url of urls.map(urlOf)) {
    if (isWildcard(url)) {
      throw new UsageError(`other members cannot connect to ${url.text}; use an address of the new member`);
    }
    // In etcd, members can have different schemes.
    if (
      acceptQuorum !== undefined &&
      !url.isSecure &&
      members.every(({ peerURLs }) => peerURLs.every(isSecure))
    ) {
      throw new UsageError(`the members use TLS; use --peer-urls=https://${hostPortText(url)}`);
    }
  }
}

/** As variables, like etcdctl. */
export function settingsText(newcomer: Newcomer): string {
  const setting = (key: string, value: string): string =>
    `ETCD_${key}=${/["\\$`!]/.test(value) ? shellWord(value) : `"${value}"`}\n`;
  return [
    setting("NAME", newcomer.name),
    setting("INITIAL_CLUSTER", initialCluster(newcomer)),
    setting("INITIAL_ADVERTISE_PEER_URLS", newcomer.added.peerURLs.join(",")),
    setting("INITIAL_CLUSTER_STATE", "existing"),
  ].join("");
}

/** As a command line, with what only the operator can add to it. */
export function startText(newcomer: Newcomer): string {
  const own = peerUrlOf(newcomer.added);
  const hasClientTls = clientUrlsOf(newcomer).some(isSecure);
  const files = [
    ...(own.isSecure ? ["--peer-cert-file", "--peer-key-file", "--peer-trusted-ca-file"] : []),
    ...(hasClientTls ? ["--cert-file", "--key-file"] : []),
  ];
  const isLocal = (url: HostUrl): boolean => isLoopback(url) || isWildcard(url);
  const isCutOff = !isLoopback(own) && othersOf(newcomer).map(peerUrlOf).every(isLocal);
  return [
    `\n  ${startCommand(newcomer)}\n\n`,
    "You can choose another empty data directory, and add the settings that the other members have.\n",
    files.length === 0 ? "" : `For TLS, add its own ${files.join(", ")}, or set their variables.\n`,
    hasClientTls ? "If the others require certificates from clients, add --trusted-ca-file too.\n" : "",
    isCutOff
      ? "Other machines cannot reach the members at their URLs: first restart them with other peer URLs, and use those above.\n"
      : "",
  ].join("");
}

export function startCommand(newcomer: Newcomer): string {
  const { name, added } = newcomer;
  const clientUrls = clientUrlsOf(newcomer);
  const isMixed =
    added.peerURLs.some(isSecure) && !othersOf(newcomer).every((one) => one.peerURLs.every(isSecure));
  return synodCommand("serve", null, [
    ...["--name", name, "--initial-cluster", initialCluster(newcomer), "--initial-cluster-state", "existing"],
    ...(added.peerURLs.length > 1 ? ["--initial-advertise-peer-urls", added.peerURLs.join(",")] : []),
    ...(clientUrls.length === 0 ? [] : ["--listen-client-urls", clientUrls.join(",")]),
    ...(isMixed ? ["--peer-allow-plaintext"] : []),
    // An earlier member with this name may have left the default directory behind.
    ...["--data-dir", `${name.replaceAll(/\W/g, "_")}-${added.ID.toString(16).slice(0, 8)}.synod`],
  ]);
}

/** The members that the new one asks for its place. Those that are being replaced count only if no other can answer. */
function othersOf({ added, list }: Newcomer): Member[] {
  const others = list.members.filter(({ ID }) => ID !== added.ID);
  const staying = others.filter(({ ID }) => ![added, ...others].some(({ replaces }) => replaces === ID));
  const canAnswer = ({ name, isDisconnected, isWitness }: Member): boolean =>
    name !== "" && !isDisconnected && !isWitness;
  if (staying.some(canAnswer)) return staying;
  // No URL twice: the one that is running has it.
  const hasUrlOf = (a: Member, b: Member): boolean => a !== b && String(a.peerURLs) === String(b.peerURLs);
  return others.filter(
    (one) =>
      !hasUrlOf(one, added) && !others.some((other) => hasUrlOf(one, other) && other.ID === one.replaces),
  );
}

function initialCluster(newcomer: Newcomer): string {
  const { name, added, list } = newcomer;
  const others = othersOf(newcomer);
  const isPlain = list.acceptQuorum !== undefined && !added.peerURLs.some(isSecure);
  const entriesOf = (member: Member): string[] => {
    if (member === added) return added.peerURLs.map((url) => `${name}=${url}`);
    // The names of the others only have to be distinct: the cluster tells the real ones.
    const known = nameOf(member);
    const isUnique =
      known !== "" && known !== name && others.filter((one) => nameOf(one) === known).length === 1;
    return member.peerURLs.map((url) => {
      // While a cluster moves to TLS, its members accept both. A member that was alone may have any address.
      const usable = (isPlain ? url.replace(/^https:/i, "http:") : url).replace(
        /\/\/(?:0\.0\.0\.0|\[::\]):/,
        "//localhost:",
      );
      return `${isUnique ? known : member.ID.toString(16)}=${usable}`;
    });
  };
  const order = ({ ID }: Member): number => list.members.findIndex((member) => member.ID === ID);
  return [...others, added]
    .sort((a, b) => order(a) - order(b))
    .flatMap(entriesOf)
    .join(",");
}

/** Like those of the other members: as far from the peer port, and only for this machine if theirs are. */
export function clientUrlsOf({ added, list }: Omit<Newcomer, "name">): string[] {
  if (added.isWitness) return [];
  const own = peerUrlOf(added);
  const others = list.members.filter(({ ID }) => ID !== added.ID);
  const old = others.find(
    ({ ID, peerURLs }) => ID === added.replaces && String(peerURLs) === String(added.peerURLs),
  );
  const kept = old?.clientURLs.filter((url) => !isWildcard(urlOf(url))) ?? [];
  if (kept.length > 0) return kept;
  const neighbours = others.filter((member) => member !== old && isSameMachine(peerUrlOf(member), own));
  const model = [...neighbours, ...others].find(({ clientURLs }) => clientURLs.some(hasPort));
  if (model === undefined) return [];
  const theirs = urlOf(model.clientURLs.find(hasPort)!);
  const urls = neighbours.flatMap(({ peerURLs, clientURLs }) => [...peerURLs, ...clientURLs]);
  const used = [own, ...urls.map(urlOf)].map(({ port }) => port);
  const alike = own.port + theirs.port - peerUrlOf(model).port;
  let port = neighbours.length > 0 && alike > 1023 && alike < 65_500 ? alike : theirs.port;
  while (used.includes(port)) port += 1;
  const { host } = isLoopback(theirs) && !isLoopback(own) ? theirs : own;
  return [`${theirs.isSecure ? "https" : "http"}://${hostPortText({ host, port })}`];
}

function isSameMachine(a: HostUrl, b: HostUrl): boolean {
  return listenHost(a) === listenHost(b) || (isWildcard(a) && isLoopback(b));
}
