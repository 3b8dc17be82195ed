// The Cluster service: lists and changes the members, with etcd's ids. Its headers have no revision.
import { type CancelSignal, untilCanceled } from "../../../base/cancel.js";
import { hostPortText } from "../../../base/host-port.js";
import { MemberError, OutcomeUnknown } from "../../../library/for-products/errors.js";
import { type MemberStatus, nameHolder } from "../../../library/for-products/replicas.js";
import {
  type Member,
  MemberAddRequest,
  MemberAddResponse,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberPromoteResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
} from "../../../transport/proto/gen/rpc.js";
import { badMemberUrls, memberNotFound, nameTaken, notEnoughStarted } from "../calls/errors.js";
import type { Headers } from "../calls/header.js";
import type { KvReplica } from "../calls/kv-replica.js";
import { type Call, type Method, unary } from "../calls/service.js";
import { parsePeerUrl } from "./peer-url.js";

/** What the settings of this server say about a member. */
export interface MemberInfo {
  /** Replica id. */
  readonly id: number;
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Empty if they are not in the settings. */
  readonly clientUrls: readonly string[];
}

export class ClusterService {
  readonly #replica: KvReplica;
  readonly #headers: Headers;
  readonly #settings: () => readonly MemberInfo[];

  /** `settings` is used for what the members have not said about themselves. */
  constructor(replica: KvReplica, headers: Headers, settings: () => readonly MemberInfo[]) {
    this.#replica = replica;
    this.#headers = headers;
    this.#settings = settings;
  }

  methods(): Method[] {
    const path = <Name extends string>(name: Name) => `/etcdserverpb.Cluster/${name}` as const;
    return [
      unary(path("MemberAdd"), MemberAddRequest, MemberAddResponse, (request, call) =>
        this.#add(request, call),
      ),
      unary(path("MemberRemove"), MemberRemoveRequest, MemberRemoveResponse, (request, call) =>
        this.#remove(request, call),
      ),
      unary(path("MemberUpdate"), MemberUpdateRequest, MemberUpdateResponse, (request, call) =>
        this.#update(request, call),
      ),
      unary(path("MemberList"), MemberListRequest, MemberListResponse, (request, call) =>
        this.#list(request, call),
      ),
      unary(path("MemberPromote"), MemberPromoteRequest, MemberPromoteResponse, (request, call) =>
        this.#promote(request, call),
      ),
    ];
  }

  async #list({ linearizable }: MemberListRequest, call: Call): Promise<MemberListResponse> {
    if (linearizable) await this.#catchUp(call);
    const { accept, prepare } = this.#replica.status().quorums;
    return { ...this.#members(), acceptQuorum: accept.size, prepareQuorum: prepare.size };
  }

  async #add(request: MemberAddRequest, call: Call): Promise<MemberAddResponse> {
    const { isLearner } = request;
    const name = request.name || undefined;
    const place = placeOf(request.peerURLs);
    const replaces = request.replaces === 0n ? undefined : await this.#find(request.replaces, call);
    await this.#refuseTaken(place.peerUrls, replaces, call);
    const adding = this.#replica.addMember({ ...place, name, learner: isLearner, replaces });
    const added = await unlessEnded(adding, call.signal).catch(async (error: unknown) => {
      // The leader has one code for an address and a name that are taken, but etcd's text fits only the first.
      if (!(error instanceof MemberError) || error.code !== "MEMBER_EXISTS" || name === undefined)
        throw error;
      await this.#catchUp(call);
      const holder = nameHolder(this.#replica.members(), name, { replaces });
      throw holder === undefined || holder.address === place.address ? error : nameTaken();
    });
    // Until it has caught up, the list has it as a learner in any case. Here, clients want to know what they asked for.
    return { ...this.#members(), member: { ...this.#memberOf(added), isLearner } };
  }

  async #remove({ ID }: MemberRemoveRequest, call: Call): Promise<MemberRemoveResponse> {
    const id = await this.#find(ID, call);
    const isOnlyVoter = (): boolean =>
      this.#replica.members().every((member) => member.isVoter === (member.id === id));
    if (isOnlyVoter()) await this.#catchUp(call);
    if (isOnlyVoter()) throw notEnoughStarted();
    await unlessEnded(this.#replica.removeMember(id), call.signal);
    return this.#members();
  }

  async #update({ ID, peerURLs }: MemberUpdateRequest, call: Call): Promise<MemberUpdateResponse> {
    const id = await this.#find(ID, call);
    const place = placeOf(peerURLs);
    await this.#refuseTaken(place.peerUrls, id, call);
    await unlessEnded(this.#replica.updateMember(id, place), call.signal);
    await this.#catchUp(call);
    return this.#members();
  }

  async #promote({ ID }: MemberPromoteRequest, call: Call): Promise<MemberPromoteResponse> {
    await unlessEnded(this.#replica.promoteMember(await this.#find(ID, call)), call.signal);
    return this.#members();
  }

  /** The leader compares only the first URL of each member. `owner` may have them. */
  async #refuseTaken(urls: readonly string[], owner: number | undefined, call: Call): Promise<void> {
    const isTaken = (): boolean =>
      this.#replica.members().some(({ id, peerUrls }) => {
        return id !== owner && peerUrls[0] !== urls[0] && peerUrls.some((url) => urls.includes(url));
      });
    if (!isTaken()) return;
    await this.#catchUp(call);
    if (isTaken()) throw new MemberError("MEMBER_EXISTS", "another member has one of these URLs");
  }

  /** Any quorum read proves that this member is up to date. */
  async #catchUp({ signal }: Call): Promise<void> {
    await this.#replica.read({ kind: "status" }, { signal });
  }

  #members(): MemberListResponse {
    const members = this.#replica
      .members()
      // etcd drops a member from its list as soon as it no longer votes.
      .filter(({ isVoter, goal }) => isVoter || goal !== "gone")
      .map((member) => this.#memberOf(member));
    return { header: this.#headers.at(0), members: members.sort((a, b) => (a.ID < b.ID ? -1 : 1)) };
  }

  #memberOf(member: MemberStatus): Member {
    const known = this.#settings().find(({ id }) => id === member.id);
    const { id: own, connected } = this.#replica.status();
    const isMissing = member.hasStarted && member.id !== own && !connected.includes(member.id);
    const either = (told: readonly string[], given: readonly string[] = []): string[] => [
      ...(told.length > 0 ? told : given),
    ];
    return {
      ID: this.#headers.memberId(member.id),
      // Clients of etcd take a member without a name for one that has never been started.
      name: member.hasStarted ? member.name || known?.name || member.address : "",
      peerURLs: either(member.peerUrls, known?.peerUrls),
      clientURLs: either(member.clientUrls, known?.clientUrls),
      isLearner: !member.isVoter,
      replaces: member.replaces === undefined ? 0n : this.#headers.memberId(member.replaces),
      // Unset instead of false or empty, so that the usual member looks exactly like one of etcd.
      isWitness: member.isWitness,
      reservedName: (!member.hasStarted && member.name) || undefined,
      isDisconnected: isMissing || undefined,
    };
  }

  async #find(memberId: bigint, call: Call): Promise<number> {
    const find = () => this.#replica.members().find(({ id }) => this.#headers.memberId(id) === memberId);
    // This member may not have heard of it yet.
    if (find() === undefined) await this.#catchUp(call);
    const member = find();
    if (member === undefined) throw memberNotFound();
    return member.id;
  }
}

/** The first in sorted order is the member's address, as in the settings of `synod serve`. */
function placeOf(given: readonly string[]): { address: string; peerUrls: readonly string[] } {
  const places = given.map((text) => {
    const url = text.trim();
    const parsed = parsePeerUrl(url);
    if (typeof parsed === "string") throw badMemberUrls();
    return { url, address: hostPortText(parsed) };
  });
  // No member could start with an address twice, or with both schemes.
  if (new Set(places.map(({ address }) => address)).size < places.length) throw badMemberUrls();
  if (new Set(places.map(({ url }) => /^https/i.test(url))).size !== 1) throw badMemberUrls();
  places.sort((a, b) => (a.address < b.address ? -1 : 1));
  return { address: places[0]!.address, peerUrls: places.map(({ url }) => url) };
}

/** If the call ends early, the members go on changing. */
function unlessEnded<T>(change: Promise<T>, signal: CancelSignal): Promise<T> {
  return untilCanceled(
    change,
    signal,
    () => new OutcomeUnknown("the call ended before the members had changed"),
  );
}
