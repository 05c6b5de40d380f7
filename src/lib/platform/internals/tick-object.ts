import { executionAsyncResource } from "node:async_hooks";

const retainedObjects: object[] = [];

/**
 * Keeps one of the objects that `process.nextTick` queues alive. Otherwise, a full collection frees
 * their hidden class, and V8 creates all later ones on a slow path. Sockets queue one for most reads
 * and writes. Call this once, before the first full collection.
 */
export function retainTickObject(): void {
  process.nextTick(() => retainedObjects.push(executionAsyncResource()));
}
