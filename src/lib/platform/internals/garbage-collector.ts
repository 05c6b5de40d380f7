import { setFlagsFromString } from "node:v8";

let hasMarkingDeadline = true;

/**
 * Configures V8's garbage collector for short pauses. This affects the whole process, so an embedded
 * agent must not call it. V8 rejects the prebuilt code cache afterwards, so call it after startup.
 */
export function tuneGarbageCollector(): void {
  // A parallel scavenge stalls on a busy machine while it waits for the helper threads.
  setFlagsFromString("--no-parallel-scavenge");
  // In Node 20, only the marking task enforces the deadline. Without it, the helper threads do most
  // of the marking. Later versions keep the deadline regardless of this flag.
  if (!process.versions.node.startsWith("20.")) return;
  setFlagsFromString("--no-incremental-marking-task");
  hasMarkingDeadline = false;
}

/**
 * Reports whether V8 tries to mark the whole heap within 500 ms. On a large heap it falls behind,
 * and each 64 KiB and each buffer that the main thread allocates then costs up to 5 ms of marking.
 */
export function isAllocationSlowWhileMarking(): boolean {
  return hasMarkingDeadline;
}
