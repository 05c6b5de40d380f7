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
export function withChanges(known: Assignments, { unchanged, ...told }: Assignments): Assignments | undefined {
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
