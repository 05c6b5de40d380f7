import type { Member } from "../ports.ts";

/** Whether two lists tell the same of the same members, but for how long somebody has been away. Nearly all are the same objects. */
export function sameMembers(members: readonly Member[], others: readonly Member[]): boolean {
  return members.length === others.length && members.every((member, at) => Object.is(member, others[at]) || describe(member) === describe(others[at]));
}

function describe(member: Member | undefined): string {
  return member === undefined ? "" : `${member.id} ${member.name} ${member.address} ${member.status} ${member.voter}`;
}
