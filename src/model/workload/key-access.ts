// The declaration with which a workload asks for keys. See src/model/key-access/README.md.

import type { NodeAssignments } from "./calls.ts";
import type { Labels, ParsedLabel } from "./common.ts";
import { mapTaskContainers } from "./instances.ts";
import type { TaskRow } from "./rows.ts";
import type { KeyAccess } from "./spec.ts";

/** The labels of a service or container, which are also the annotations of a pod. */
export const KEY_ACCESS_LABELS: readonly string[] = ["kvorum.keys.read", "kvorum.keys.write"];
export const STORE_ADDRESS_VARIABLE = "CONSUL_HTTP_ADDR";
export const STORE_TOKEN_VARIABLE = "CONSUL_HTTP_TOKEN";

/** Each prefix of a label is compared with all of the deployer's rules. */
const MAX_PREFIXES = 64;

/** A privilege of a workload, which its deployer must have too. */
export type WorkloadPrivilege = "host" | KeyAccess;

/** Parses a declaration. The value is `undefined` if the labels name no prefix. */
export function parseKeyAccess(labels: Labels): ParsedLabel<KeyAccess | undefined> {
  const lists: string[][] = [];
  for (const label of KEY_ACCESS_LABELS) {
    const prefixes = (labels[label] ?? "").split(/[\s,]+/).filter(Boolean);
    if (prefixes.length > MAX_PREFIXES)
      return { error: `${label} has more than ${MAX_PREFIXES} prefixes` };
    const invalid = prefixes.find((prefix) => !/^[^*;]*\/$/.test(prefix));
    if (invalid !== undefined)
      return {
        error: `${label} must list prefixes that end in a slash, such as "shop/,shared/", not ${JSON.stringify(invalid)}`,
      };
    lists.push([...new Set(prefixes.map((prefix) => prefix.replace(/^\//, "")))].sort());
  }
  const [Read = [], Write = []] = lists;
  return { value: Read.length + Write.length === 0 ? undefined : { Read, Write } };
}

/** Returns a warning for each name that resembles a declaration, but is none. */
export function warnAboutUnknownKeyLabels(
  names: readonly string[],
  noun: "label" | "annotation",
): readonly string[] {
  return names
    .filter(
      (name) => /^kvorum\.(io\/)?(keys?|kv)\b/i.test(name) && !KEY_ACCESS_LABELS.includes(name),
    )
    .map((name) => `Unknown ${noun} ${name} has no effect; use ${KEY_ACCESS_LABELS.join(" or ")}`);
}

export function haveSameKeyDeclaration(a: Labels, b: Labels): boolean {
  return KEY_ACCESS_LABELS.every((label) => a[label] === b[label]);
}

export function hasKeyAccess({ spec }: TaskRow): boolean {
  return spec.KeyAccess !== undefined;
}

/** Sets a variable in the containers of the tasks with key access, unless they set it themselves. */
export function withKeyAccessVariable(
  assignments: NodeAssignments,
  name: string,
  findValue: (task: TaskRow) => string | undefined,
): NodeAssignments {
  const { tasks, delta } = assignments;
  if (!tasks.some(hasKeyAccess) && !delta?.tasks.some(hasKeyAccess)) return assignments;
  const addVariable = (task: TaskRow): TaskRow => {
    const value = hasKeyAccess(task) ? findValue(task) : undefined;
    if (value === undefined) return task;
    const spec = mapTaskContainers(task.spec, ({ Env = [], ...container }) => {
      // Compose files pass on unset variables as `NAME` or `NAME=`.
      const own = Env.filter((line) => line !== name && line !== `${name}=`);
      const isSet = own.some((line) => line.startsWith(`${name}=`));
      return { ...container, Env: isSet ? own : [...own, `${name}=${value}`] };
    });
    return { ...task, spec };
  };
  return {
    ...assignments,
    tasks: tasks.map(addVariable),
    ...(delta && { delta: { ...delta, tasks: delta.tasks.map(addVariable) } }),
  };
}
