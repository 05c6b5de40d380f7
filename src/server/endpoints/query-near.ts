import type { RandomSource } from "../../lib/platform/index.ts";
import { shuffleInPlace, swapItems } from "../../lib/util/collections/shuffle.ts";
import type { InstanceWithChecks, PreparedQuery, QuerySource } from "../../model/index.ts";
import { sortByNetworkDistanceInSteps } from "../reads/near.ts";
import type { StateStore } from "../state/index.ts";

/**
 * The number of nearest instances that are searched for one that runs on the source node. If such
 * an instance is found, it is moved to the front of the results, as in Consul.
 */
const SOURCE_SEARCH_DEPTH = 10;

/**
 * Shuffles query results. If a `near` node is set, also sorts them by distance from that node and
 * puts the node's own instance first. `datacenter` is the local datacenter. Yields after each
 * bounded step.
 */
export function* orderQueryResults(
  instances: readonly InstanceWithChecks[],
  options: {
    readonly state: StateStore;
    readonly random: RandomSource;
    readonly query: PreparedQuery;
    readonly source: QuerySource;
    readonly datacenter: string;
  },
): Generator<undefined, readonly InstanceWithChecks[]> {
  const { state, query, source } = options;
  const shuffled = [...instances];
  shuffleInPlace(shuffled, (below) => options.random.int(below));
  const near = resolveNearNode(state, query, source);
  if (near === "") return shuffled;
  const byDistance = yield* sortByNetworkDistanceInSteps(
    state,
    near,
    shuffled,
    ({ node }) => node.node,
  );
  const own =
    source.datacenter === options.datacenter
      ? byDistance
          .slice(0, SOURCE_SEARCH_DEPTH)
          .findIndex(({ node }) => fold(node.node) === fold(near))
      : -1;
  return own > 0 ? swapToFront(byDistance, own) : byDistance;
}

/**
 * Returns the name of the node from which distances are measured, or an empty string if there is
 * none. The request's `near` overrides the prepared query's.
 */
function resolveNearNode(
  state: StateStore,
  { service }: PreparedQuery,
  source: QuerySource,
): string {
  const near = source.near || service.near;
  if (near === "_agent") return source.agent;
  if (near !== "_ip") return near;
  const at =
    source.ip === ""
      ? undefined
      : state.tables.nodes.rows.valuesUnder("").find(({ address }) => address === source.ip);
  return at?.node ?? "";
}

/** Returns a copy with the element at `at` swapped to the front, as Consul does. */
function swapToFront(
  list: readonly InstanceWithChecks[],
  at: number,
): readonly InstanceWithChecks[] {
  const copy = [...list];
  swapItems(copy, 0, at);
  return copy;
}

function fold(name: string): string {
  return name.toLowerCase();
}
