import {
  expectObject,
  integerSchema,
  oneOf,
  optional,
  type Schema,
  stringSchema,
} from "../../../lib/util/schema.ts";
import { V8_SPREAD_WORKAROUND } from "../../../lib/util/stable-shape.ts";
import type {
  BatchWriteConflict,
  BatchWriteResult,
  ObjectRow,
  ResourceChange,
  RowInput,
  TableChange,
} from "../../../model/index.ts";
import {
  getSecretOrConfigKey,
  type SecretRow,
  type ServiceRow,
  type TaskRow,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import { REPLAY_RULES } from "../replay-rules.ts";
import { WATCH_TOPICS } from "../topics.ts";
import type { WriteTx } from "../tx.ts";
import { getReassignedNodeIds, isTaskAssigned, listVolumeNodeIds } from "../workloads/tables.ts";
import { decodeObjectRow } from "./record.ts";
import type { ObjectRows, ObjectTableName } from "./table.ts";
import { getObjectTable, listRowsByIndexGroup, type ObjectTableStore } from "./trees.ts";

export type ObjectChange = TableChange<ObjectRows>;
type Row = ObjectRows[ObjectTableName];

export interface ObjectBatch {
  readonly changes: readonly ObjectChange[];
  /** If true, the batch is applied atomically. */
  readonly whole: boolean;
  /** Unix time in milliseconds. */
  readonly at: number;
}

/**
 * Applies a batch. Changes based on an outdated row are skipped and reported as conflicts. In an
 * atomic batch, any conflict skips all changes.
 */
export function applyObjectBatch(
  tx: WriteTx,
  { changes, whole, at }: ObjectBatch,
): BatchWriteResult {
  const { objects } = tx.tables;
  objects.history.advance(at);
  const conflicts = whole ? findBatchConflicts(objects, changes) : [];
  if (conflicts.length > 0) return { index: tx.index, conflicts };
  changes.forEach((change, position) => {
    const why = whole ? undefined : findConflict(objects, change);
    if (why !== undefined) conflicts.push({ at: position, why });
    else applyChange(tx, change, at);
  });
  return { index: tx.index, conflicts };
}

/** Applies a change that is known not to conflict. */
export function applyChange(tx: WriteTx, change: ObjectChange, at: number): void {
  if ("put" in change) return putRow(tx, change.table, change.put, at);
  const before = tx.tables.objects.remove(change.table, change.delete);
  if (before !== undefined) recordChange(tx, change.table, before, undefined);
}

function putRow(tx: WriteTx, table: ObjectTableName, input: RowInput<ObjectRow>, at: number): void {
  const before: ObjectRow | undefined = tx.tables.objects.rows[table].get(input.id);
  const recordsEdit = table === "tasks" && tx.recordedVersion >= REPLAY_RULES.taskEditIndex;
  const row = {
    ...V8_SPREAD_WORKAROUND,
    ...input,
    ...(recordsEdit && { editIndex: tx.index }),
    createIndex: before?.createIndex ?? tx.index,
    modifyIndex: tx.index,
    createdAt: before?.createdAt ?? at,
    updatedAt: at,
  } as Row;
  tx.tables.objects.put(table, row);
  recordChange(tx, table, before as Row | undefined, row);
}

/**
 * Records a row change: updates topic indexes and the assignment history, and emits a journal
 * event.
 */
export function recordChange(
  tx: WriteTx,
  table: ObjectTableName,
  before: Row | undefined,
  after: Row | undefined,
): void {
  const definition = getObjectTable(table);
  for (const topic of [
    WATCH_TOPICS.objects(table),
    ...(definition.topics?.(before, after) ?? []),
  ]) {
    if (tx.changedTopic(topic)) tx.tables.indexes.rows.set(topic, tx.index);
  }
  const { history, resourceHistory } = tx.tables.objects;
  const id = (after ?? before)?.id ?? "";
  if (table === "tasks")
    for (const nodeId of getReassignedNodeIds(
      before as TaskRow | undefined,
      after as TaskRow | undefined,
    ))
      history.add(nodeId, id, tx.index);
  else if (table === "nodes" && after === undefined) history.forget(id);
  else if (table === "resources")
    resourceHistory.add({ index: tx.index, before, after } as ResourceChange);
  else for (const row of [before, after]) notifyDependentNodes(tx, table, row);
  if (table === "tasks" && (before as TaskRow | undefined)?.spec.KeyAccess !== undefined)
    tx.emit({ kind: "token-task-changed", taskId: id });
  for (const what of definition.toJournalEvents?.(before, after) ?? [])
    tx.emit({ kind: "happened", what });
}

function notifyDependentNodes(tx: WriteTx, table: ObjectTableName, row: Row | undefined): void {
  const { objects, indexes } = tx.tables;
  for (const nodeId of listDependentNodeIds(objects, table, row)) {
    const topic = WATCH_TOPICS.assignments(nodeId);
    if (tx.changedTopic(topic)) indexes.rows.set(topic, tx.index);
    // Clear the node's task history to force a full sync, because a delta can describe only task
    // changes.
    objects.history.forget(nodeId);
  }
}

/**
 * Finds the conflicts in an atomic batch. A change may take a name that another change frees, but
 * two changes may not take the same name.
 */
export function findBatchConflicts(
  objects: ObjectTableStore,
  changes: readonly ObjectChange[],
): BatchWriteConflict[] {
  const deleted = new Set(
    changes.flatMap((change) => ("delete" in change ? [`${change.table} ${change.delete}`] : [])),
  );
  const taken = new Set<string>();
  return changes.flatMap((change, at) => {
    const names =
      "put" in change
        ? getUniqueValues(change.table, change.put).map((name) => `${change.table} ${name}`)
        : [];
    const why =
      findConflict(objects, change, deleted) ??
      (names.some((name) => taken.has(name)) ? "name" : undefined);
    for (const name of names) taken.add(name);
    return why === undefined ? [] : [{ at, why }];
  });
}

function findConflict(
  objects: ObjectTableStore,
  change: ObjectChange,
  deleted?: ReadonlySet<string>,
): BatchWriteConflict["why"] | undefined {
  const { table, seen } = change;
  const id = "put" in change ? change.put.id : change.delete;
  const before = objects.rows[table].get(id);
  if (seen === 0 && before !== undefined) return "exists";
  if (seen !== undefined && seen !== 0) {
    if (before === undefined) return "missing";
    if (before.modifyIndex !== seen) return "stale";
  }
  if (!("put" in change)) return undefined;
  const isTaken = getUniqueValues(table, change.put).some((name) => {
    const holder = objects.findId(table, name);
    return holder !== undefined && holder !== id && deleted?.has(`${table} ${holder}`) !== true;
  });
  return isTaken ? "name" : undefined;
}

function getUniqueValues(table: ObjectTableName, row: RowInput<ObjectRow>): readonly string[] {
  return getObjectTable(table).unique?.(row as Row) ?? [];
}

/** Returns a decoder for a logged change to one of the given tables. */
export function createChangeSchema<T extends ObjectTableName>(
  ...tables: readonly T[]
): Schema<TableChange<Pick<ObjectRows, T>>> {
  const oneTable = oneOf<T>(...tables);
  return (value, path) => {
    const input = expectObject(value, path);
    const table = oneTable(input["table"], `${path}.table`);
    const seen = optional(integerSchema)(input["seen"], `${path}.seen`);
    const change =
      input["delete"] === undefined
        ? { table, seen, put: decodeObjectRow(table, input["put"], `${path}.put`) }
        : { table, seen, delete: stringSchema(input["delete"], path) };
    return change as unknown as TableChange<Pick<ObjectRows, T>>;
  };
}

/**
 * Returns the IDs of the nodes whose assignments include this row. A volume affects the nodes that
 * have its data, and a service that searches for directories affects all. A secret or config affects the nodes whose tasks refer to it by name.
 */
function listDependentNodeIds(
  { rows, groups }: ObjectTableStore,
  table: ObjectTableName,
  row: ObjectRows[ObjectTableName] | undefined,
): readonly string[] {
  if (row === undefined) return [];
  if (table === "volumes") return listVolumeNodeIds(row as VolumeRow);
  if (table === "services" && (row as ServiceRow).searchedPaths)
    return rows.nodes.valuesUnder("").map(({ id }) => id);
  if (table !== "secrets" && table !== "configs") return [];
  const Kind = table === "secrets" ? "secret" : "config";
  const key = getSecretOrConfigKey({ Kind, Name: (row as SecretRow).spec.Name });
  return listRowsByIndexGroup({ rows: rows.tasks, groups }, "tasks", "data", key)
    .filter(isTaskAssigned)
    .map(({ nodeId }) => nodeId);
}
