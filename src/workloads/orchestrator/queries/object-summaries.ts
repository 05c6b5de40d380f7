import { getPrefixRangeEnd } from "../../../lib/util/collections/cow-tree.ts";
import { findDefinition } from "../../../model/index.ts";
import { isCustomKind } from "../../../model/kubernetes/index.ts";
import {
  type ConfigRow,
  ENDPOINT_NETWORK,
  isPredefinedNetwork,
  type KindSummary,
  listKeyValueReferences,
  type NameSample,
  type NetworkRow,
  type ObjectSummary,
  type ServiceRow,
  type SharedObjectSummary,
  type WorkloadQuery,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { listFileReferences } from "../control/index.ts";
import type { QueryContext } from "./context.ts";
import { listRouteSources, summarizeRoutes } from "./route-summaries.ts";
import { describeOwner } from "./service-details.ts";

/** Keeps a row short, even if every service uses the object. */
const MAX_SAMPLE_NAMES = 25;

type SharedType = SharedObjectSummary["Type"];
/** The names of each object's users, by the object's ID. */
type UserIndex = Map<string, Set<string>>;

/** Lists the objects of one type. If `name` is not empty, lists only those with that name. */
export function summarizeObjects(
  { view, now }: Pick<QueryContext, "view" | "now">,
  { type, name }: WorkloadQuery<"Workload.Summarize">,
): Generator<void, readonly ObjectSummary[]> {
  if (type === "routes") return summarizeRoutes(view, name, now);
  return type === "kinds" ? countKinds(view, name) : summarizeShared(view, type, name);
}

function* summarizeShared(
  view: WorkloadStateView,
  type: SharedType,
  name: string,
): Generator<void, readonly SharedObjectSummary[]> {
  const services: UserIndex = new Map();
  for (const [, service] of view.services.entries()) {
    for (const id of listUsedIds(view, type, service)) addUser(services, id, service.spec.Name);
    yield;
  }
  const hosts = type === "secrets" ? yield* indexRouteSecrets(view) : undefined;
  const rows: Iterable<readonly [string, ConfigRow | NetworkRow]> = view[type].entries();
  const summaries: SharedObjectSummary[] = [];
  for (const [id, row] of rows) {
    yield;
    if (name !== "" && row.spec.Name !== name) continue;
    if ("ipam" in row && isPredefinedNetwork(row)) continue;
    summaries.push({
      Type: type,
      ID: id,
      Name: row.spec.Name,
      Owner: describeOwner(row.spec),
      CreatedAt: row.createdAt,
      Services: sampleNames(services.get(id)),
      OtherUsers: sampleNames(hosts?.get(id)),
      ...("ipam" in row && describeNetwork(row)),
    });
  }
  return summaries;
}

function listUsedIds(
  view: WorkloadStateView,
  type: SharedType,
  { spec, endpoint }: ServiceRow,
): readonly (string | undefined)[] {
  const task = spec.TaskTemplate;
  if (type === "networks") {
    const attached = [...(task.Networks ?? []), ...(spec.Networks ?? [])];
    return [
      ...attached.map(({ Target }) => Target),
      ...endpoint.virtualIps.map(({ networkId }) => networkId),
    ];
  }
  const kind = type === "secrets" ? "secret" : "config";
  const named = listKeyValueReferences(task).filter(({ Kind }) => Kind === kind);
  return [
    ...listFileReferences(task, kind).map(({ id }) => id),
    ...named.map(({ Name }) => view.idOf(type, Name)),
  ];
}

/** Finds the hosts whose routes take a certificate or passwords from each secret. */
function* indexRouteSecrets(view: WorkloadStateView): Generator<void, UserIndex> {
  const hosts: UserIndex = new Map();
  for (const { spec } of yield* listRouteSources(view))
    for (const { Host, Options } of spec.Rules) {
      for (const { Secret } of [spec.Tls ?? [], Options?.BasicAuth ?? []].flat())
        addUser(hosts, view.idOf("secrets", Secret), Host.toLowerCase() || "*");
      yield;
    }
  return hosts;
}

function describeNetwork({
  spec,
  ipam,
  containers = [],
}: NetworkRow): Pick<SharedObjectSummary, "Network" | "OtherUsers"> {
  const standalone = containers.filter(({ isNode }) => isNode !== true);
  return {
    OtherUsers: sampleNames(standalone.map(({ names, address }) => names?.[0] ?? address)),
    Network: {
      Driver: spec.Driver,
      Subnets: ipam.Config.flatMap(({ Subnet }) => Subnet ?? []),
      Attachable: spec.Attachable,
      Internal: spec.Internal,
      System: spec.Ingress || spec.Name === ENDPOINT_NETWORK,
    },
  };
}

function addUser(index: UserIndex, id: string | undefined, user: string): void {
  if (id !== undefined) index.set(id, (index.get(id) ?? new Set<string>()).add(user));
}

function sampleNames(names: Iterable<string> = []): NameSample {
  const all = [...names];
  return { Names: all.slice(0, MAX_SAMPLE_NAMES).sort(), Total: all.length };
}

function* countKinds(
  { resources }: WorkloadStateView,
  only: string,
): Generator<void, readonly KindSummary[]> {
  const counts: (Omit<KindSummary, "Count"> & { Count: number })[] = [];
  const prefix = `${only}/`;
  const rows =
    only === "" ? resources.entries() : resources.entries(prefix, getPrefixRangeEnd(prefix));
  // The table is ordered by kind and namespace.
  for (const [, { object }] of rows) {
    const [Name, Namespace] = [object.kind, object.metadata.namespace ?? ""];
    const last = counts.at(-1);
    if (last?.Name === Name && last.Namespace === Namespace) last.Count += 1;
    else {
      const definition = isCustomKind(Name) ? findDefinition(resources, Name) : undefined;
      const Title = definition?.spec.names.kind ?? Name;
      counts.push({ Type: "kinds", Name, Title, Namespace, Count: 1 });
    }
    yield;
  }
  return counts;
}
