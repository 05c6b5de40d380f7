import { groupBy } from "../../lib/util/collections/maps.ts";
import type { Member } from "../interfaces.ts";

/**
 * Keeps one of the members whose names differ only in case. Gossip tells them apart, but they share
 * one node in the catalog, which the failure or the departure of the other must not affect. A live
 * member goes first, and then the one whose spelling the catalog has.
 */
export function omitNameTwins(
  members: readonly Member[],
  findCatalogName: (name: string) => string | undefined,
): readonly Member[] {
  if (members.every(({ name }) => name === name.toLowerCase())) return members;
  const rank = ({ name, status }: Member): number =>
    (status === "alive" ? 2 : 0) + (findCatalogName(name) === name ? 1 : 0);
  const groups = groupBy(members, ({ name }) => name.toLowerCase());
  return [...groups.values()].map((twins) =>
    twins.reduce((best, twin) => (rank(twin) > rank(best) ? twin : best)),
  );
}
