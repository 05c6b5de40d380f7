import { estimateSize } from "../../lib/util/estimate-size.ts";
import {
  ANONYMOUS_SECRET,
  type CatalogNode,
  type CatalogUsage,
  type InstancePage,
  type InstanceWithChecks,
  type KeyRange,
  type MethodName,
  type MethodRequest,
  type ReadMethodName,
  type ResolvedTokenPermissions,
  type TxnOp,
  type TxnResponse,
  type TxnResult,
} from "../../model/index.ts";
import { type AuthorizationContext, createUnknownTokenError } from "../access/authorization.ts";
import { EMPTY_TOKEN_PERMISSIONS, resolveTokenPermissions } from "../access/grants.ts";
import { createKeyNameFilter, type KeyListing } from "../access/key-names.ts";
import { sortByNetworkDistance } from "../reads/near.ts";
import {
  type AclFilteredKeyRange,
  type IndexedResult,
  PageScan,
  type StateStore,
  type WatchSet,
} from "../state/index.ts";
import { WORKLOAD_READ_HANDLERS } from "../workloads/endpoints/reads.ts";
import { readAcl, readSelfToken } from "./acl/read.ts";
import { readChanges } from "./changes.ts";
import { checkQueryId } from "./query.ts";
import { createQueryNotFoundError, findQueryResults, resolveQuery } from "./query-resolve.ts";
import type { ReadHandler } from "./read-handler.ts";
import { normalizeTxn } from "./registration.ts";

const MESH_KINDS = [
  "api-gateway",
  "connect-native",
  "connect-proxy",
  "ingress-gateway",
  "mesh-gateway",
  "terminating-gateway",
];

/**
 * The handlers that evaluate each read against local state. Consistency and blocking are handled in
 * `../reads/reads.ts`.
 */
export const READ_HANDLERS: { readonly [M in ReadMethodName]: ReadHandler<M> } = {
  "KV.Get": (state, { key }, watch) => state.kv.get(key, watch),
  "KV.List": (state, { prefix, range }, watch, scan, requester) =>
    state.kv.list(prefix, watch, range && withAclFilter(requester, range, { prefix }), scan),
  "KV.Keys": (state, { prefix, separator, range }, watch, scan, requester) => {
    const filtered = range && withAclFilter(requester, range, { prefix, separator });
    return state.kv.keys(prefix, separator, watch, filtered, scan);
  },
  "Changes.Read": (state, request, watch, _scan, requester) =>
    readChanges(state, request, watch, requester),
  "Session.Get": (state, { id }, watch) => state.sessions.get(id, watch),
  "Session.List": (state, _request, watch, scan) => state.sessions.list(watch, scan),
  "Session.Node": (state, { node }, watch, scan) => state.sessions.node(node, watch, scan),
  "Txn.Read": (state, { ops }, _watch, scan) => readTxn(state, ops, scan),
  "Catalog.Nodes": (state, { nodeMeta, near, address }, watch, scan) =>
    sortIfNear(state, near, scan, state.catalog.nodes(nodeMeta, watch, scan, address)),
  "Catalog.Services": (state, { nodeMeta }, watch, scan) =>
    state.catalog.services(nodeMeta, watch, scan),
  "Catalog.ServiceNodes": (state, request, watch, scan) =>
    sortIfNear(state, request.near, scan, state.catalog.serviceNodes(request, watch, scan)),
  "Catalog.NodeServices": (state, { node, options }, watch, scan) => {
    const found = state.catalog.nodeServices(node, watch, scan);
    // Consul reports index 1 for an unknown node, but a watcher needs the index of the removal.
    return found.value === undefined && options.minIndex <= 1 ? { ...found, index: 1 } : found;
  },
  "Health.Node": (state, { node }, watch, scan) => state.health.node(node, watch, scan),
  "Health.Checks": (state, { service, nodeMeta, near }, watch, scan) =>
    sortIfNear(state, near, scan, state.health.checks(service, nodeMeta, watch, scan)),
  "Health.State": (state, { state: wanted, nodeMeta, near, includesAbsent }, watch, scan) =>
    sortIfNear(
      state,
      near,
      scan,
      state.health.state(wanted, nodeMeta, watch, scan, includesAbsent),
    ),
  "Health.ServiceNodes": (state, request, watch, scan) =>
    sortIfNear(state, request.near, scan, state.health.serviceNodes(request, watch, scan)),
  "Health.Instances": (state, { nodeMeta }, watch, scan) =>
    allInstances(state.dump.instances(nodeMeta, watch, scan)),
  "Internal.Nodes": (state, _request, watch, scan) => state.dump.nodes(watch, scan),
  "Internal.Node": (state, { node }, watch, scan) => state.dump.node(node, watch, scan),
  "Operator.Usage": (state, _request, watch) => readCatalogUsage(state, watch),
  "Internal.Services": (state, { address }, watch, scan) =>
    state.dump.instances({}, watch, scan, address),
  "Coordinate.ListNodes": (state, _request, watch, scan) => state.coordinates.list(watch, scan),
  "Coordinate.Node": (state, { node }, watch) => state.coordinates.node(node, watch),
  "ConfigEntry.Read": (state, { kind, name }, watch, scan) =>
    state.configEntries.find(kind, name, watch, scan),
  "Acl.Read": readAcl,
  "Acl.Self": readSelfToken,
  "Acl.Resolve": readTokenPermissions,
  ...WORKLOAD_READ_HANDLERS,
  "Query.Get": (state, { id }, watch) => {
    checkQueryId(id);
    const { index, value } = state.queries.get(id, watch);
    if (value === undefined) throw createQueryNotFoundError();
    return { index, value };
  },
  "Query.List": (state, _request, watch, scan) => state.queries.list(watch, scan),
  "Query.Resolve": (state, request, _watch, scan) => resolveQuery(state, request, undefined, scan),
  "Query.Instances": (state, { query, connect }, _watch, scan) => ({
    index: 1,
    dataIndex: state.catalogIndex,
    value: findQueryResults(state, query, connect, scan),
  }),
};

/** Sorts a whole list by distance. The pages of a large list are sorted in `assemble.ts`. */
function sortIfNear<T extends { readonly node: string | CatalogNode }>(
  state: StateStore,
  near: string,
  scan: PageScan | undefined,
  found: IndexedResult<readonly T[]>,
): IndexedResult<readonly T[]> {
  const getNodeName = ({ node }: T): string => (typeof node === "string" ? node : node.node);
  return near === "" || scan?.isProbe === false
    ? found
    : { ...found, value: sortByNetworkDistance(state, near, found.value, getNodeName) };
}

/** Wraps all instances in one `InstancePage`. Pagination is applied later, in `select.ts`. */
function allInstances({
  index,
  value,
}: IndexedResult<readonly InstanceWithChecks[]>): IndexedResult<InstancePage> {
  return { index, value: { instances: value, total: value.length, next: "" } };
}

export function isReadMethod(method: MethodName): method is ReadMethodName {
  return Object.hasOwn(READ_HANDLERS, method);
}

function withAclFilter(
  requester: AuthorizationContext | undefined,
  range: KeyRange,
  listing: KeyListing,
): AclFilteredKeyRange {
  return {
    ...range,
    isVisible: requester === undefined ? () => true : createKeyNameFilter(requester, listing),
  };
}

/**
 * Returns the permissions of the caller's token in the given datacenter. Throws an error with code
 * `permission-denied` if the token does not exist.
 */
function readTokenPermissions(
  state: StateStore,
  { datacenter, options }: MethodRequest<"Acl.Resolve">,
  watch?: WatchSet,
): IndexedResult<ResolvedTokenPermissions> {
  const secret = options.token === "" ? ANONYMOUS_SECRET : options.token;
  // A tracker compares the permissions itself. A watch of the table would end with every login.
  const isTracked = options.tracking !== undefined && options.minIndex === 0;
  if (isTracked) watch?.add(state.hub, "topic", "restores only");
  const { index, value } = state.acl.getByName("aclTokens", secret, isTracked ? undefined : watch);
  if (value === undefined && secret !== ANONYMOUS_SECRET) throw createUnknownTokenError();
  return {
    index,
    value:
      value === undefined
        ? EMPTY_TOKEN_PERMISSIONS
        : resolveTokenPermissions(state, value, datacenter),
  };
}

/** Counts the nodes, services and instances in the catalog. */
function readCatalogUsage(state: StateStore, watch?: WatchSet): IndexedResult<CatalogUsage> {
  // Take only the index from the list of instances, because joining them is what takes time.
  const { index } = state.dump.instances({}, watch, PageScan.probe(0));
  const instances = state.tables.services.rows.valuesUnder("");
  const names = new Set<string>();
  const meshInstances = new Map(MESH_KINDS.map((kind) => [kind, 0]));
  let plainInstances = 0;
  for (const service of instances) {
    names.add(service.service.toLowerCase());
    if (service.kind === "" && service.service !== "consul") plainInstances++;
    const kind = service.kind || (service.connect === undefined ? "" : "connect-native");
    const count = meshInstances.get(kind);
    if (count !== undefined) meshInstances.set(kind, count + 1);
  }
  const value = {
    nodes: state.tables.nodes.rows.size,
    services: names.size,
    instances: instances.length,
    plainInstances,
    meshInstances: Object.fromEntries(meshInstances),
  };
  return { index, value };
}

/** Runs a read-only transaction, or one page of it. A position is `opIndex:key`. */
function readTxn(
  state: StateStore,
  ops: readonly TxnOp[],
  scan: PageScan | undefined,
): IndexedResult<TxnResponse> {
  const { index } = state.readTxn([]);
  if (scan === undefined || scan.from === "") {
    const invalid = normalizeTxn(ops).errors;
    if (invalid.length > 0) return { index, value: { results: [], errors: invalid } };
    if (scan === undefined) return state.readTxn(ops);
    // Any failed operation fails the transaction, so find the failures before the first result.
    const checked = state.readTxn(ops.map(replaceTreeRead));
    if (checked.value.errors.length > 0) return checked;
    if (!ops.some(isTreeRead) && estimateSize(checked.value) <= scan.remainingBytes) return checked;
  }
  return { index, value: { results: scan.finish(readResults(state, ops, scan)), errors: [] } };
}

function isTreeRead(op: TxnOp): boolean {
  return op.kind === "kv" && op.op.verb === "get-tree";
}

/** Replaces `get-tree` with a read of one key, which cannot fail either. */
function replaceTreeRead(op: TxnOp): TxnOp {
  return op.kind === "kv" && op.op.verb === "get-tree"
    ? { ...op, op: { verb: "get-or-empty", key: op.op.prefix } }
    : op;
}

function readResults(state: StateStore, ops: readonly TxnOp[], scan: PageScan): TxnResult[] {
  const results: TxnResult[] = [];
  const colon = scan.from.indexOf(":");
  const firstOp = colon === -1 ? 0 : Number(scan.from.slice(0, colon));
  for (const [at, op] of ops.entries()) {
    if (at < firstOp) continue;
    if (!scan.admit(`${at}:`, 0)) break;
    if (op.kind !== "kv" || op.op.verb !== "get-tree") {
      const found = state.readTxn([op]).value.results;
      results.push(...found);
      scan.remainingBytes -= estimateSize(found);
      continue;
    }
    const from = at === firstOp ? scan.from.slice(colon + 1) : "";
    const tree = PageScan.page(from, scan.remainingBytes);
    for (const entry of state.kv.list(op.op.prefix, undefined, undefined, tree).value)
      results.push({ kind: "kv", entry, withValue: true });
    scan.remainingBytes = tree.remainingBytes;
    if (tree.next === undefined) continue;
    scan.next = `${at}:${tree.next}`;
    break;
  }
  return results;
}
