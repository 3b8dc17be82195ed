// Checks what callers pass to the methods that change the members. Each error names the value and what was expected.
import { checkKnown } from "../../../base/known-options.js";
import type { NewAddress, NewMember } from "./requests.js";

/** Throws a `TypeError` if the replicas could not connect to such an address. */
export type CheckAddress = (address: string) => void;

export function checkNewMember(member: NewMember, checkAddress: CheckAddress): void {
  checkKnown("addMember", member, ["address", "name", "learner", "replaces", "peerUrls"]);
  const { name = "", learner = false, replaces = 1 } = member;
  checkPlace(member, checkAddress);
  if (typeof name !== "string") throw new TypeError(`name must be a string, not ${JSON.stringify(name)}`);
  if (typeof learner !== "boolean") {
    throw new TypeError(`learner must be true or false, not ${JSON.stringify(learner)}`);
  }
  checkId(replaces, "replaces");
}

export function checkNewAddress(to: NewAddress, checkAddress: CheckAddress): void {
  checkKnown("updateMember", to, ["address", "peerUrls"]);
  checkPlace(to, checkAddress);
}

function checkPlace({ address, peerUrls = [] }: NewAddress, checkAddress: CheckAddress): void {
  if (typeof address !== "string" || address === "") {
    throw new TypeError(`address must be the address of the member, not ${JSON.stringify(address)}`);
  }
  checkAddress(address);
  if (!Array.isArray(peerUrls) || peerUrls.some((url) => typeof url !== "string")) {
    throw new TypeError(`peerUrls must be an array of URLs, not ${JSON.stringify(peerUrls)}`);
  }
}

export function checkId(id: unknown, what: string): void {
  if (Number.isSafeInteger(id)) return;
  throw new TypeError(`${what} must be the id of a member, a number, not ${JSON.stringify(id)}`);
}
