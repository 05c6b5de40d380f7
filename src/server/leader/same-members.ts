import type { Member } from "../interfaces.ts";

/**
 * Returns true if two member lists are equal, ignoring `failedForMs`. Most elements are identical
 * objects, so this is cheap.
 */
export function sameMembers(members: readonly Member[], others: readonly Member[]): boolean {
  return (
    members.length === others.length &&
    members.every(
      (member, at) => Object.is(member, others[at]) || describe(member) === describe(others[at]),
    )
  );
}

function describe(member: Member | undefined): string {
  return member === undefined
    ? ""
    : `${member.id} ${member.name} ${member.address} ${member.status} ${member.voter}`;
}
