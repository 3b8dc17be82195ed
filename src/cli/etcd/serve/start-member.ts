// Starts a member on this machine: turns the plan into its options, and gives it lmdb, files and sockets.

import type { Logger } from "pino";
import { type HostPort, hostPortText } from "../../../base/host-port.js";
import type { OwnOptions } from "../../../library/check-replica.js";
import { NODE_PLATFORM } from "../../../library/node/platform.js";
import { FaultLog } from "../../../library/replica/reception.js";
import { backupDirectory } from "../../../server/backup/backup-directory.js";
import { Passwords } from "../../../server/etcd/auth/passwords.js";
import { type ListenAddress, type ServerOptions, startEtcdServer } from "../../../server/etcd/server.js";
import { parsePeerUrl } from "../../../server/etcd/services/peer-url.js";
import { startWitnessServer } from "../../../server/etcd/witness-server.js";
import { openKv } from "../../../server/lmdb/kv-opening.js";
import { storeBytesOnDisk, storeRoom } from "../../../server/lmdb/store-disk.js";
import type { MemberHost } from "../../../server/member/host.js";
import { Member, type MemberPlan } from "../../../server/member/member.js";
import { ExpiryWatch } from "../../daemon/certificate-expiry.js";
import { openTls } from "../../daemon/open-tls.js";
import { type HostUrl, listenHost } from "../../daemon/urls.js";
import { openAllocate, openDeallocate } from "./allocate.js";
import { joinAddresses } from "./lost-disk.js";
import { openAuth } from "./open-auth.js";
import { numberedPeers } from "./peer-urls.js";
import { processMemory } from "./process-memory.js";
import { takeRootPassword } from "./root-password.js";
import type { ServePlan } from "./serve-plan.js";

/** Resolves when the member listens, with or without a quorum, or with null if it was stopped first. */
export async function startMember(
  plan: ServePlan,
  logger: Logger,
  stop: Promise<unknown>,
): Promise<Member | null> {
  const tls = await openTls(plan.tls, logger);
  const auth = await openAuth(plan.auth, logger);
  const host = await hostOf(plan, logger, { tls: tls.clients, certificates: () => expiry?.check() ?? [] });
  const { token, quorums, heartbeatMs, given, keepsUrl } = plan;
  const listen = [plan.listenPeerUrl, ...plan.otherListenPeerUrls];
  const othersOf = (address: HostPort): HostPort[] =>
    addressesBeside(address, member.replica.members(), plan);
  const { byName, ...identity } = identityOptions(plan);
  const memberPlan: MemberPlan = {
    ...plan,
    replica: {
      ...identity,
      ...urlsOf(plan),
      ...plan.leader,
      token,
      quorums,
      heartbeatMs,
      tls: tls.peers,
      listen: hostPortText(listenAddressOf(plan.listenPeerUrl)),
    },
    ownOptions: { given, keepsUrl, byName, several: { listen: listen.map(listenAddressOf), othersOf } },
    peerPlaces: listen.map(hostPortText).join(", "),
    auth: auth.optionsFor,
    members: () => memberInfos(member.replica.status().members, plan),
  };
  const member: Member = new Member(memberPlan, host, logger);
  let expiry: ExpiryWatch | undefined;
  const watchCertificates = async (): Promise<void> => {
    expiry = member.keep(await ExpiryWatch.start(tls, logger));
  };
  if (!(await member.start(stop, watchCertificates))) return null;
  const { replica, store } = member;
  if (store)
    void takeRootPassword(plan.dataDir, { replica, access: store.access, audit: auth.audit, logger });
  return member;
}

/** Who the settings say that this member is. */
export function identityOptions(plan: ServePlan): MemberPlan["replica"] & Pick<OwnOptions, "byName"> {
  const { discover, replica, witness, isExisting } = plan;
  const members = numberedPeers(plan.members);
  if (discover !== undefined) return { discover, name: plan.name, address: members[0]!.address };
  return {
    id: replica,
    members: Object.fromEntries(members.map(({ id, address }) => [id, address])),
    names: Object.fromEntries(members.map(({ id, name }) => [id, name])),
    witness: members.find(({ name }) => name === witness)?.id,
    byName: { join: isExisting ? joinAddresses(plan) : [] },
  };
}

async function hostOf(
  plan: ServePlan,
  logger: Logger,
  secured: Pick<ServerOptions, "tls" | "certificates">,
): Promise<MemberHost> {
  const allocate = await openAllocate().catch((error) => {
    logger.debug({ error }, "cannot allocate disk space for the store in advance");
    return undefined;
  });
  const deallocate = allocate && (await openDeallocate());
  const warn = (text: string): void => logger.warn({}, text);
  // A refused client usually tries again and again.
  const refusals = new FaultLog(NODE_PLATFORM.clock, ({ text }) => warn(String(text)));
  const ofBoth = {
    ...secured,
    listenMetricsUrls: plan.listenMetricsUrls.map(listenAddressOf),
    onRefused: (text: string) => refusals.tell(0, text),
  };
  return {
    platform: NODE_PLATFORM,
    passwords: new Passwords(plan.auth.bcryptCost),
    memory: processMemory(),
    openStore: (dataDir, options) => openKv(dataDir, { ...options, allocate, deallocate }),
    storeRoom: () => storeRoom(plan.dataDir),
    storeBytesOnDisk: () => storeBytesOnDisk(plan.dataDir),
    backupDirectory: (backups, owner) => backupDirectory(backups, owner, warn),
    listen: (api, maxBytes) =>
      startEtcdServer(api, {
        ...ofBoth,
        hasGateway: plan.hasGateway,
        pings: plan.pings,
        limits: { maxBytes },
        listenClientUrls: plan.listenClientUrls.map(listenAddressOf),
        listenHttpUrls: plan.listenHttpUrls.map(listenAddressOf),
      }),
    listenAsWitness: (witness) => startWitnessServer(witness, ofBoth),
  };
}

/** What the other members are to know, so that each can list the URLs of all. */
function urlsOf({ name, members }: ServePlan): { peerUrls: string[]; clientUrls: string[] } {
  const { peerUrls, clientUrls } = members.find((member) => member.name === name)!;
  return { peerUrls: peerUrls.map((url) => url.text), clientUrls: clientUrls.map((url) => url.text) };
}

/** All addresses of the member whose first one is `address`, according to the cluster and to the settings. */
function addressesBeside(
  address: HostPort,
  members: readonly { readonly address: string; readonly peerUrls: readonly string[] }[],
  plan: ServePlan,
): HostPort[] {
  const text = hostPortText(address);
  const listed = members
    .filter((one) => one.address === text)
    .flatMap(({ peerUrls }) => peerUrls.map(parsePeerUrl));
  const planned = plan.members.find(({ peerUrl }) => hostPortText(peerUrl) === text)?.peerUrls ?? [];
  return [...listed, ...planned].flatMap((one) =>
    typeof one === "string" ? [] : { host: one.host, port: one.port },
  );
}

function memberInfos(
  members: readonly { readonly id: number; readonly name?: string; readonly address: string }[],
  { members: planned, listenPeerUrl }: ServePlan,
): { id: number; name: string; peerUrls: string[]; clientUrls: string[] }[] {
  const scheme = listenPeerUrl.isSecure ? "https" : "http";
  return members.map(({ id, name = "", address }) => {
    const { peerUrls, clientUrls = [] } = planned.find((member) => member.name === name) ?? {};
    return {
      id,
      name,
      peerUrls: peerUrls?.map((url) => url.text) ?? [`${scheme}://${address}`],
      clientUrls: clientUrls.map((url) => url.text),
    };
  });
}

function listenAddressOf(url: HostUrl): ListenAddress {
  return { ...url, host: listenHost(url), isDualStack: true };
}
