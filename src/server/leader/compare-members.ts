import type { Member } from "../interfaces.ts";

/**
 * Returns true if two member lists are equal, ignoring `failedForMs`. Most elements are identical
 * objects, so this is cheap.
 */
export function areMemberListsEqual(
  members: readonly Member[],
  others: readonly Member[],
): boolean {
  return (
    members.length === others.length &&
    members.every(
      (member, at) =>
        Object.is(member, others[at]) || formatMemberKey(member) === formatMemberKey(others[at]),
    )
  );
}

function formatMemberKey(member: Member | undefined): string {
  return member === undefined
    ? ""
    : `${member.id} ${member.name} ${member.address} ${member.status} ${member.voter}`;
}
