import { deriveUid } from "../../../lib/platform/index.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import { getOwnEntry } from "../../../lib/util/objects.ts";
import { explain } from "../../../model/index.ts";
import {
  BINARY_KEYS_LABEL,
  buildTaskName,
  type FileSource,
  formatMetadataFile,
  getInstanceName,
  getReplicaOrdinal,
  type Labels,
  type SecretOrConfigRef,
  type TaskField,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { TaskError } from "./errors.ts";
import type { TaskAssignment, TaskSandbox } from "./interfaces.ts";

export type TaskFields = Readonly<Record<TaskField, string>>;

/** The source of a variable or a file. */
type ValueSource = Omit<FileSource, "Path" | "Mode">;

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
  source: ValueSource,
  fields: TaskFields,
): readonly (readonly [key: string, base64: string])[] {
  const { Value = "", Data, Key } = source;
  if (Data === undefined) {
    const text = resolveField(source, fields) ?? resolveMetadata(source, work.task) ?? Value;
    return [["", Buffer.from(text).toString("base64")]];
  }
  const entries = findSecretOrConfigEntries(work, Data);
  if (entries !== undefined && Key === undefined) return listEntries(entries);
  const value = entries && Key !== undefined && Object.hasOwn(entries, Key) && entries[Key];
  if (typeof value === "string") return [["", value]];
  if (Data.Optional === true) return [];
  const name = JSON.stringify(Data.Name);
  const problem =
    entries === undefined
      ? explain(`${Data.Kind}-not-found`, { name })
      : explain(`${Data.Kind}-no-key`, { name, key: JSON.stringify(Key) });
  throw new TaskError(problem, { isWaitingForData: true });
}

/** Resolves a variable's source. The import of a whole config omits its binary entries. */
export const resolveEnvSource: typeof resolveValueSource = (work, source, fields) => {
  const values = resolveValueSource(work, source, fields);
  if (source.Data?.Kind !== "config") return values;
  const config = work.assigned.configs.find(({ spec }) => spec.Name === source.Data?.Name);
  const binaryKeys = new Set(config?.spec.Labels[BINARY_KEYS_LABEL]?.split(","));
  return binaryKeys.size === 0 ? values : values.filter(([key]) => !binaryKeys.has(key));
};

/** Returns the task field that a source selects, or `undefined` if it selects none. */
export function resolveField(
  { Field, AsUid }: ValueSource,
  fields: TaskFields,
): string | undefined {
  if (Field === undefined) return undefined;
  return AsUid === true ? deriveUid(fields[Field]) : fields[Field];
}

function resolveMetadata({ Metadata, Key }: ValueSource, task: TaskRow): string | undefined {
  const entries = Metadata && task[Metadata];
  if (entries === undefined) return undefined;
  return Key === undefined ? formatMetadataFile(entries) : (getOwnEntry(entries, Key) ?? "");
}

/** Lists the entries of a secret or config. All tasks that use it share the result. */
const listEntries = memoizeByObject((entries: Labels): readonly (readonly [string, string])[] =>
  Object.entries(entries),
);
