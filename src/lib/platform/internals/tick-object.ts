import { executionAsyncResource } from "node:async_hooks";

const retainedObjects: object[] = [];

/**
 * Retains one entry of the `process.nextTick` queue for the life of the process. If no entry is
 * alive, a full garbage collection frees the entries' hidden class, and V8 creates later entries
 * on a slow path. This slows socket I/O. Call this once, before the first full garbage collection.
 */
export function retainTickObject(): void {
  process.nextTick(() => retainedObjects.push(executionAsyncResource()));
}
