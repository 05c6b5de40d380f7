import { estimateRttSeconds } from "../../lib/util/net/network-coordinate.ts";
import { sortInSteps } from "../../lib/util/sort-steps.ts";
import { runAllSteps } from "../../lib/util/steps.ts";
import type { StateStore } from "../state/index.ts";

/** The default network segment. */
const SEGMENT = "";
/** Items whose distance is computed in one step, which takes about a millisecond. */
const ITEMS_PER_STEP = 512;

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
  return runAllSteps(sortByNetworkDistanceInSteps(state, near, list, getNodeName));
}

/** Like `sortByNetworkDistance`, but yields after each bounded step. */
export function* sortByNetworkDistanceInSteps<T>(
  state: StateStore,
  near: string,
  list: readonly T[],
  getNodeName: (item: T) => string,
): Generator<undefined, readonly T[]> {
  if (near === "" || list.length < 2) return list;
  const getCoordinate = (node: string) =>
    state.coordinates.node(node).value.find(({ segment }) => segment === SEGMENT)?.coord;
  const from = getCoordinate(near);
  if (from === undefined) return list;
  const measured: { readonly item: T; readonly distance: number }[] = [];
  for (const item of list) {
    const coordinate = getCoordinate(getNodeName(item));
    const distance =
      coordinate === undefined ? Number.POSITIVE_INFINITY : estimateRttSeconds(from, coordinate);
    if (measured.push({ item, distance }) % ITEMS_PER_STEP === 0) yield;
  }
  const sorted = yield* sortInSteps(measured, (a, b) => compare(a.distance, b.distance));
  return sorted.map(({ item }) => item);
}

/** Compares numbers, treating two infinities as equal. */
function compare(a: number, b: number): number {
  return a === b ? 0 : a - b;
}
