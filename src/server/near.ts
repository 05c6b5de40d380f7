import { estimateRttSeconds } from "../lib/util/network-coordinate.ts";
import type { StateStore } from "./state/index.ts";

/** The default network segment. */
const SEGMENT = "";

/**
 * Sorts items by estimated round-trip time from the `near` node, with nodes that lack a coordinate
 * last. Returns the list unchanged if `near` has no coordinate.
 */
export function sortByNetworkDistance<T>(
  state: StateStore,
  near: string,
  list: readonly T[],
  getNodeName: (item: T) => string,
): readonly T[] {
  if (near === "" || list.length < 2) return list;
  const getCoordinate = (node: string) =>
    state.coordinates.node(node).value.find(({ segment }) => segment === SEGMENT)?.coord;
  const from = getCoordinate(near);
  if (from === undefined) return list;
  const distances = new Map<string, number>();
  for (const item of list) {
    const node = getNodeName(item);
    const coordinate = distances.has(node) ? undefined : getCoordinate(node);
    if (!distances.has(node))
      distances.set(
        node,
        coordinate === undefined ? Number.POSITIVE_INFINITY : estimateRttSeconds(from, coordinate),
      );
  }
  const getDistance = (item: T): number =>
    distances.get(getNodeName(item)) ?? Number.POSITIVE_INFINITY;
  return list.toSorted((a, b) => compare(getDistance(a), getDistance(b)));
}

/** Compares numbers, treating two infinities as equal. */
function compare(a: number, b: number): number {
  return a === b ? 0 : a - b;
}
