import type { Assignments } from "./calls.ts";
import type { DataReference } from "./container.ts";
import { listContainers } from "./instances.ts";
import type { SecretRow } from "./rows.ts";
import { getDataKey, listDataReferences } from "./task-features.ts";

type Row = Pick<Assignments["tasks"][number], "id" | "modifyIndex">;

/**
 * Builds a changes-only response for a node that already has its assignments as of index `since`.
 * For unchanged rows, the response contains only the ID and version.
 */
export function diffAssignments(assignments: Assignments, since: number): Assignments {
  const unchanged: (readonly [id: string, modifyIndex: number])[] = [];
  const isChanged = ({ id, modifyIndex }: Row): boolean => {
    if (modifyIndex <= since) unchanged.push([id, modifyIndex]);
    return modifyIndex > since;
  };
  const { tasks, secrets, configs, networks } = assignments;
  return {
    ...assignments,
    tasks: tasks.filter(isChanged),
    secrets: secrets.filter(isChanged),
    configs: configs.filter(isChanged),
    networks: networks.filter(isChanged),
    unchanged,
  };
}

/**
 * Applies a changes-only response to the cached assignments and returns the full set. Returns
 * `undefined` if the response does not match the cache; the caller must then request all
 * assignments.
 */
export function applyAssignmentChanges(
  { delta: _past, ...known }: Assignments,
  { unchanged, ...response }: Assignments,
): Assignments | undefined {
  if (unchanged === undefined) return response;
  if (unchanged === "all") return { ...known, node: response.node };
  const versions = new Map(unchanged);
  let found = 0;
  const joined = <R extends Row>(before: readonly R[], changed: readonly R[]): readonly R[] => {
    const retained = before.filter(({ id, modifyIndex }) => versions.get(id) === modifyIndex);
    found += retained.length;
    return retained.concat(changed);
  };
  const merged = {
    ...response,
    tasks: joined(known.tasks, response.tasks),
    secrets: joined(known.secrets, response.secrets),
    configs: joined(known.configs, response.configs),
    networks: joined(known.networks, response.networks),
  };
  return found === versions.size ? merged : undefined;
}

/**
 * Returns the IDs of the secrets, configs and networks that the tasks reference. References that
 * use a name instead of an ID are returned in `named`, keyed by `getDataKey`.
 */
export function getTaskDependencyIds(tasks: Assignments["tasks"]): Readonly<
  Record<"secrets" | "configs" | "networks", ReadonlySet<string>>
> & {
  readonly named: ReadonlyMap<string, DataReference>;
} {
  const used = {
    secrets: new Set<string>(),
    configs: new Set<string>(),
    networks: new Set<string>(),
    named: new Map<string, DataReference>(),
  };
  for (const { spec, networks } of tasks) {
    for (const { Secrets, Configs } of listContainers(spec)) {
      for (const { SecretID } of Secrets ?? []) used.secrets.add(SecretID);
      for (const { ConfigID } of Configs ?? []) used.configs.add(ConfigID);
    }
    for (const reference of listDataReferences(spec))
      used.named.set(getDataKey(reference), reference);
    for (const { networkId } of networks) used.networks.add(networkId);
  }
  return used;
}

/** Returns the IDs of the secrets, configs and networks in the assignments. */
export function getHeldDependencyIds({
  secrets,
  configs,
  networks,
}: Assignments): readonly string[] {
  return [...secrets, ...configs, ...networks].map(({ id }) => id);
}

/**
 * Rebuilds the full assignments from the known ones and a delta response. `byId` holds the known
 * tasks and is updated in place.
 */
export function applyAssignmentDelta(
  known: Assignments,
  response: Assignments,
  byId: Map<string, Assignments["tasks"][number]>,
): Assignments {
  for (const id of response.delta?.removed ?? []) byId.delete(id);
  for (const task of response.delta?.tasks ?? []) byId.set(task.id, task);
  const tasks = [...byId.values()];
  if (getHeldDependencyIds(known).length === 0) return { ...response, tasks };
  const used = getTaskDependencyIds(tasks);
  const renewed = new Set(getHeldDependencyIds(response));
  const isRetainedData =
    (Kind: DataReference["Kind"]) =>
    ({ id, spec }: SecretRow): boolean =>
      !renewed.has(id) &&
      (used[`${Kind}s`].has(id) || used.named.has(getDataKey({ Kind, Name: spec.Name })));
  return {
    ...response,
    tasks,
    secrets: known.secrets.filter(isRetainedData("secret")).concat(response.secrets),
    configs: known.configs.filter(isRetainedData("config")).concat(response.configs),
    networks: known.networks
      .filter(({ id }) => used.networks.has(id) && !renewed.has(id))
      .concat(response.networks),
  };
}
