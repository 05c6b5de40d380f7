import {
  buildTaskName,
  type EnvSource,
  getInstanceName,
  getReplicaOrdinal,
  type Labels,
  type SecretOrConfigRef,
  type TaskField,
  type TaskRow,
} from "../../model/workload/index.ts";
import { TaskError } from "./errors.ts";
import type { TaskAssignment, TaskSandbox } from "./interfaces.ts";

export type TaskFields = Readonly<Record<TaskField, string>>;

/** The agent's name and advertised address. */
export interface NodeIdentity {
  readonly name: string;
  readonly address: string;
}

export function getTaskFields(task: TaskRow, sandbox: TaskSandbox, node: NodeIdentity): TaskFields {
  return {
    id: task.id,
    name: getInstanceName(task) ?? buildTaskName(task),
    ordinal: String(getReplicaOrdinal(task)),
    address: sandbox.address || node.address,
    "node-name": node.name,
    "node-address": node.address,
  };
}

/** Returns the base64-encoded entries of a secret or config, or `undefined` if it is missing. */
export function findSecretOrConfigEntries(
  { assigned }: TaskAssignment,
  { Kind, Name }: SecretOrConfigRef,
): Labels | undefined {
  const name = Name.toLowerCase();
  return assigned[`${Kind}s`].find(({ spec }) => spec.Name.toLowerCase() === name)?.spec.Entries;
}

/**
 * Resolves the source of an environment variable or file to pairs of keys and base64-encoded
 * values. If the source selects a whole secret or config, there is one pair per entry. Otherwise
 * the key is empty. Throws `TaskError` if required data is missing.
 */
export function resolveValueSource(
  work: TaskAssignment,
  { Value = "", Field, Data, Key }: Omit<EnvSource, "Name">,
  fields: TaskFields,
): readonly (readonly [key: string, base64: string])[] {
  if (Data === undefined)
    return [["", Buffer.from(Field === undefined ? Value : fields[Field]).toString("base64")]];
  const entries = findSecretOrConfigEntries(work, Data);
  if (entries !== undefined && Key === undefined) return Object.entries(entries);
  const value = entries && Key !== undefined && Object.hasOwn(entries, Key) && entries[Key];
  if (typeof value === "string") return [["", value]];
  if (Data.Optional === true) return [];
  const problem = entries === undefined ? "not found" : `has no key ${JSON.stringify(Key)}`;
  throw new TaskError(`${Data.Kind} ${JSON.stringify(Data.Name)} ${problem}`, {
    isWaitingForData: true,
  });
}
