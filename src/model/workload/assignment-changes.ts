import type { Assignments } from "./calls.ts";

type Row = Pick<Assignments["tasks"][number], "id" | "modifyIndex">;

/** The assignments for a node that knows them as of an index: of rows that have not changed since, only ids and versions. */
export function changesOf(assignments: Assignments, since: number): Assignments {
  const unchanged: (readonly [id: string, modifyIndex: number])[] = [];
  const isChanged = ({ id, modifyIndex }: Row): boolean => {
    if (modifyIndex <= since) unchanged.push([id, modifyIndex]);
    return modifyIndex > since;
  };
  const { node, tasks, secrets, configs, networks } = assignments;
  return {
    node,
    tasks: tasks.filter(isChanged),
    secrets: secrets.filter(isChanged),
    configs: configs.filter(isChanged),
    networks: networks.filter(isChanged),
    unchanged,
  };
}

/** The whole assignments from those that are known and an answer with changes. `undefined`: they do not fit together, and have to be asked for as a whole. */
export function withChanges({ delta: _past, ...known }: Assignments, { unchanged, ...told }: Assignments): Assignments | undefined {
  if (unchanged === undefined) return told;
  if (unchanged === "all") return { ...known, node: told.node };
  const versions = new Map(unchanged);
  let found = 0;
  const joined = <R extends Row>(before: readonly R[], changed: readonly R[]): readonly R[] => {
    const kept = before.filter(({ id, modifyIndex }) => versions.get(id) === modifyIndex);
    found += kept.length;
    return kept.concat(changed);
  };
  const whole = {
    node: told.node,
    tasks: joined(known.tasks, told.tasks),
    secrets: joined(known.secrets, told.secrets),
    configs: joined(known.configs, told.configs),
    networks: joined(known.networks, told.networks),
  };
  return found === versions.size ? whole : undefined;
}

/** Ids of what these tasks need besides themselves. */
export function usedBy(tasks: Assignments["tasks"]): Readonly<Record<"secrets" | "configs" | "networks", ReadonlySet<string>>> {
  const used = { secrets: new Set<string>(), configs: new Set<string>(), networks: new Set<string>() };
  for (const { spec, networks } of tasks) {
    for (const { SecretID } of spec.ContainerSpec?.Secrets ?? []) used.secrets.add(SecretID);
    for (const { ConfigID } of spec.ContainerSpec?.Configs ?? []) used.configs.add(ConfigID);
    for (const { networkId } of networks) used.networks.add(networkId);
  }
  return used;
}

/** Ids of the secrets, configs and networks among the assignments. */
export function heldIn({ secrets, configs, networks }: Assignments): readonly string[] {
  return [...secrets, ...configs, ...networks].map(({ id }) => id);
}

/** The whole assignments from those that are known and an answer with a delta. `byId` has the known tasks, and is brought up to date. */
export function withDelta(known: Assignments, told: Assignments, byId: Map<string, Assignments["tasks"][number]>): Assignments {
  for (const id of told.delta?.removed ?? []) byId.delete(id);
  for (const task of told.delta?.tasks ?? []) byId.set(task.id, task);
  const tasks = [...byId.values()];
  if (heldIn(known).length === 0) return { ...told, tasks };
  const used = usedBy(tasks);
  const renewed = new Set(heldIn(told));
  const kept = <R extends Row>(rows: readonly R[], ids: ReadonlySet<string>): readonly R[] => rows.filter(({ id }) => ids.has(id) && !renewed.has(id));
  return {
    ...told,
    tasks,
    secrets: kept(known.secrets, used.secrets).concat(told.secrets),
    configs: kept(known.configs, used.configs).concat(told.configs),
    networks: kept(known.networks, used.networks).concat(told.networks),
  };
}
