import { object, oneOf, optional, type Shape, text, whole } from "../../../lib/util/shape.ts";
import { shareEqual } from "../../../lib/util/share-equal.ts";
import { STABLE_SHAPE } from "../../../lib/util/stable-shape.ts";
import type { ChangeOf, Conflict, ObjectRow, TaskReport, TaskRow, TaskStatus, Unstored, Written } from "../../../model/index.ts";
import { TOPIC } from "../topics.ts";
import type { WriteTx } from "../tx.ts";
import { rowShape } from "./record.ts";
import { reassignedNodes } from "./swarm.ts";
import type { ObjectRows, ObjectTableName } from "./table.ts";
import { definitionOf, type ObjectTrees } from "./trees.ts";

export type ObjectChange = ChangeOf<ObjectRows>;
type Row = ObjectRows[ObjectTableName];

export interface ObjectBatch {
  readonly changes: readonly ObjectChange[];
  /** All of it or nothing. */
  readonly whole: boolean;
  /** Milliseconds since 1970. */
  readonly at: number;
}

/** Writes a batch. What was decided on a row that has changed since is left out and told; where the batch is `whole`, all of it is left out then. */
export function applyObjects(tx: WriteTx, { changes, whole, at }: ObjectBatch): Written {
  const { objects } = tx.tables;
  objects.history.advance(at);
  const conflicts = whole ? conflictsOf(objects, changes) : [];
  if (conflicts.length > 0) return { index: tx.index, conflicts };
  changes.forEach((change, place) => {
    const why = whole ? undefined : conflictOf(objects, change);
    if (why !== undefined) conflicts.push({ at: place, why });
    else if ("put" in change) put(tx, change.table, change.put, at);
    else {
      const before = objects.remove(change.table, change.delete);
      if (before !== undefined) changed(tx, change.table, before, undefined);
    }
  });
  return { index: tx.index, conflicts };
}

/** Puts statuses into the rows of their tasks, under the same rule. */
export function applyReports(tx: WriteTx, { reports, at }: { readonly reports: readonly TaskReport[]; readonly at: number }): Written {
  const conflicts: Conflict[] = [];
  const { tasks } = tx.tables.objects.rows;
  tx.tables.objects.history.advance(at);
  let previous: TaskStatus | undefined;
  reports.forEach(({ taskId, seen, status }, place) => {
    const task = tasks.get(taskId);
    if (task?.modifyIndex === seen) {
      previous = shareEqual(status, previous);
      const row: TaskRow = { ...STABLE_SHAPE, ...task, status: previous, modifyIndex: tx.index, updatedAt: at };
      tasks.set(task.id, row); // a status changes none of its groups
      changed(tx, "tasks", task, row);
    } else conflicts.push({ at: place, why: task === undefined ? "missing" : "stale" });
  });
  return { index: tx.index, conflicts };
}

function put(tx: WriteTx, table: ObjectTableName, given: Unstored<ObjectRow>, at: number): void {
  const before: ObjectRow | undefined = tx.tables.objects.rows[table].get(given.id);
  const row = {
    ...STABLE_SHAPE,
    ...given,
    createIndex: before?.createIndex ?? tx.index,
    modifyIndex: tx.index,
    createdAt: before?.createdAt ?? at,
    updatedAt: at,
  } as Row;
  tx.tables.objects.put(table, row);
  changed(tx, table, before as Row | undefined, row);
}

/** A topic is also the name under which its last change is kept. */
function changed(tx: WriteTx, table: ObjectTableName, before: Row | undefined, after: Row | undefined): void {
  const definition = definitionOf(table);
  for (const topic of [TOPIC.objects(table), ...(definition.topics?.(before, after) ?? [])]) {
    if (tx.changedTopic(topic)) tx.tables.indexes.rows.set(topic, tx.index);
  }
  const { history } = tx.tables.objects;
  const id = (after ?? before)?.id ?? "";
  if (table === "tasks") for (const nodeId of reassignedNodes(before as TaskRow | undefined, after as TaskRow | undefined)) history.add(nodeId, id, tx.index);
  else if (table === "nodes" && after === undefined) history.forget(id);
  const what = definition.happened?.(before, after);
  if (what !== undefined) tx.tell({ kind: "happened", what });
}

/** The changes of a batch that is to be written whole are judged together: one may take the name that another gives up, but no two the same. */
function conflictsOf(objects: ObjectTrees, changes: readonly ObjectChange[]): Conflict[] {
  const gone = new Set(changes.flatMap((change) => ("delete" in change ? [`${change.table} ${change.delete}`] : [])));
  const taken = new Set<string>();
  return changes.flatMap((change, at) => {
    const names = "put" in change ? uniqueOf(change.table, change.put).map((name) => `${change.table} ${name}`) : [];
    const why = conflictOf(objects, change, gone) ?? (names.some((name) => taken.has(name)) ? "name" : undefined);
    for (const name of names) taken.add(name);
    return why === undefined ? [] : [{ at, why }];
  });
}

function conflictOf(objects: ObjectTrees, change: ObjectChange, gone?: ReadonlySet<string>): Conflict["why"] | undefined {
  const { table, seen } = change;
  const id = "put" in change ? change.put.id : change.delete;
  const before = objects.rows[table].get(id);
  if (seen === 0 && before !== undefined) return "exists";
  if (seen !== undefined && seen !== 0) {
    if (before === undefined) return "missing";
    if (before.modifyIndex !== seen) return "stale";
  }
  if (!("put" in change)) return undefined;
  const isTaken = uniqueOf(table, change.put).some((name) => {
    const holder = objects.idOf(table, name);
    return holder !== undefined && holder !== id && gone?.has(`${table} ${holder}`) !== true;
  });
  return isTaken ? "name" : undefined;
}

function uniqueOf(table: ObjectTableName, row: Unstored<ObjectRow>): readonly string[] {
  return definitionOf(table).unique?.(row as Row) ?? [];
}

/** A change as the log has it, of these tables only. */
export function changeShape<T extends ObjectTableName>(...tables: readonly T[]): Shape<ChangeOf<Pick<ObjectRows, T>>> {
  const oneTable = oneOf<T>(...tables);
  return (value, path) => {
    const given = object(value, path);
    const table = oneTable(given["table"], `${path}.table`);
    const seen = optional(whole)(given["seen"], `${path}.seen`);
    const change =
      given["delete"] === undefined ? { table, seen, put: rowShape(table, given["put"], `${path}.put`) } : { table, seen, delete: text(given["delete"], path) };
    return change as unknown as ChangeOf<Pick<ObjectRows, T>>;
  };
}
