import type { NodeAssignments } from "./calls.ts";
import type { SecretOrConfigRef } from "./container.ts";
import { listContainers } from "./instances.ts";
import type { SecretRow } from "./rows.ts";
import { getSecretOrConfigKey, listSecretAndConfigRefs } from "./task-features.ts";

type Row = Pick<NodeAssignments["tasks"][number], "id" | "modifyIndex">;

/**
 * Builds a changes-only response for a node that already has its assignments as of index `since`.
 * For unchanged rows, the response contains only the ID and version.
 */
export function diffAssignments(assignments: NodeAssignments, since: number): NodeAssignments {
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
  { delta: _past, ...known }: NodeAssignments,
  { unchanged, ...response }: NodeAssignments,
): NodeAssignments | undefined {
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
 * use a name instead of an ID are returned in `named`, keyed by `getSecretOrConfigKey`.
 */
export function getTaskDependencyIds(tasks: NodeAssignments["tasks"]): Readonly<
  Record<"secrets" | "configs" | "networks", ReadonlySet<string>>
> & {
  readonly named: ReadonlyMap<string, SecretOrConfigRef>;
} {
  const used = {
    secrets: new Set<string>(),
    configs: new Set<string>(),
    networks: new Set<string>(),
    named: new Map<string, SecretOrConfigRef>(),
  };
  for (const { spec, networks } of tasks) {
    for (const { Secrets, Configs } of listContainers(spec)) {
      for (const { SecretID } of Secrets ?? []) used.secrets.add(SecretID);
      for (const { ConfigID } of Configs ?? []) used.configs.add(ConfigID);
    }
    for (const reference of listSecretAndConfigRefs(spec))
      used.named.set(getSecretOrConfigKey(reference), reference);
    for (const { networkId } of networks) used.networks.add(networkId);
  }
  return used;
}

/** Returns the IDs of the secrets, configs and networks in the assignments. */
export function getAssignedDependencyIds({
  secrets,
  configs,
  networks,
}: NodeAssignments): readonly string[] {
  return [...secrets, ...configs, ...networks].map(({ id }) => id);
}

/**
 * Applies a delta response to the cached assignments and returns the full assignments. `byId` holds
 * the cached tasks and is updated in place.
 */
export function applyAssignmentDelta(
  known: NodeAssignments,
  response: NodeAssignments,
  byId: Map<string, NodeAssignments["tasks"][number]>,
): NodeAssignments {
  for (const id of response.delta?.removed ?? []) byId.delete(id);
  for (const task of response.delta?.tasks ?? []) byId.set(task.id, task);
  const tasks = [...byId.values()];
  if (getAssignedDependencyIds(known).length === 0) return { ...response, tasks };
  const used = getTaskDependencyIds(tasks);
  const renewed = new Set(getAssignedDependencyIds(response));
  const isRetainedData =
    (Kind: SecretOrConfigRef["Kind"]) =>
    ({ id, spec }: SecretRow): boolean =>
      !renewed.has(id) &&
      (used[`${Kind}s`].has(id) || used.named.has(getSecretOrConfigKey({ Kind, Name: spec.Name })));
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
