// A bulk write, such as `kv apply`, can take several transactions. The leader links them by a label
// after the accessor ID in each entry's stamp, which both kinds of history store as the writer. The
// label is `/ID/FIRST_INDEX/OPERATION/PREFIX_LENGTH`, and only the ID is always present.
//
// - FIRST_INDEX is empty in the first transaction. It tells an undo whether the history still has
//   the whole change. The repeat of an interrupted run has the first index of that run.
// - OPERATION is the same each time that a command is repeated, whereas the ID is new for each run.
// - PREFIX_LENGTH is empty in the last transaction, so a change without such a label is unfinished.
import type { KeyEvent, MethodRequest } from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";
import { readUnfinishedWrite } from "./unfinished-writes.ts";

interface ParsedWriter {
  readonly accessorId: string;
  /** The service of the task that wrote, if a task did. See `task-writers.ts`. */
  readonly serviceId: string | undefined;
  readonly changeId: string | undefined;
  /** The index of the first transaction of the event's change. */
  readonly firstIndex: number;
  /** Identifies the command that made the change, or is empty if the client did not say. */
  readonly operation: string;
  /** The length of the bulk write's prefix, if more transactions were to follow this one. */
  readonly pendingPrefixLength: number | undefined;
}

/** Splits the stored writer of an event into the accessor ID and the parts of its label. */
export function parseWriter({ writer, index }: Pick<KeyEvent, "writer" | "index">): ParsedWriter {
  const [caller = "", changeId, firstIndex, operation = "", prefixLength] = writer.split("/");
  const [accessorId = "", serviceId] = caller.split("@");
  return {
    accessorId,
    serviceId,
    changeId,
    firstIndex: Number(firstIndex || index),
    operation,
    pendingPrefixLength: prefixLength ? Number(prefixLength) : undefined,
  };
}

/** Returns the label for the next transaction of a bulk write. */
export function buildChangeLabel(
  state: StateStore,
  accessorId: string,
  changeId: string,
  { prefix, operation = "", hasMore }: MethodRequest<"History.Restore">,
): string {
  const firstIndex =
    findFirstIndex(state, accessorId, changeId) ??
    findInterruptedRun(state, prefix, operation) ??
    "";
  return `/${changeId}/${firstIndex}/${operation}/${hasMore ? prefix.length : ""}`;
}

/** Returns the first index of a prefix's latest bulk write, if that left `operation` unfinished. */
function findInterruptedRun(
  state: StateStore,
  prefix: string,
  operation: string,
): number | undefined {
  if (operation === "") return undefined;
  const { changes } = state;
  for (let at = changes.end - 1; at >= changes.start; at--) {
    const { writer } = changes.getStamp(at);
    if (!writer.includes("/")) continue;
    const change = changes.get(at);
    if (!("key" in change && change.key.startsWith(prefix))) continue;
    const latest = parseWriter({ writer, index: changes.getIndex(at) });
    const isInterrupted = change.kind === "key" && latest.pendingPrefixLength !== undefined;
    return isInterrupted && latest.operation === operation ? latest.firstIndex : undefined;
  }
  return readUnfinishedWrite(state, prefix, operation);
}

/** Returns the first index of a bulk write, if the recent history has one of its transactions. */
export function findFirstIndex(
  { changes }: StateStore,
  accessorId: string,
  changeId: string,
): number | undefined {
  for (let at = changes.end - 1; at >= changes.start; at--) {
    const { writer } = changes.getStamp(at);
    if (!writer.startsWith(accessorId) || !writer.includes(changeId)) continue;
    const previous = parseWriter({ writer, index: changes.getIndex(at) });
    if (previous.changeId === changeId) return previous.firstIndex;
  }
  return undefined;
}
