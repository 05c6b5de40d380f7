import { setFlagsFromString } from "node:v8";

const IS_NODE_20 = process.versions.node.startsWith("20.");

/**
 * In Node 20, only the marking task enforces the deadline. Without it, the helper threads do most
 * of the marking. Later versions keep the deadline regardless of this flag.
 */
export const GARBAGE_COLLECTOR_FLAGS: readonly string[] = IS_NODE_20
  ? ["--no-incremental-marking-task"]
  : [];

/** A client agent keeps almost nothing that it allocates, and its heap is small. */
export const CLIENT_GARBAGE_COLLECTOR_FLAGS: readonly string[] = [
  // Once a cache has kept the first responses, V8 would allocate all later ones as old objects.
  "--no-allocation-site-pretenuring",
  // By default, the heap may grow to four times its live data between two full collections.
  "--heap-growing-percent=30",
];

let hasMarkingDeadline = true;

/**
 * Configures V8's garbage collector for short pauses. This affects the whole process, so an embedded
 * agent must not call it. V8 rejects the prebuilt code cache afterwards, so call it after startup.
 */
export function tuneGarbageCollector({ isClient = false } = {}): void {
  if (isClient) for (const flag of CLIENT_GARBAGE_COLLECTOR_FLAGS) setFlagsFromString(flag);
  for (const flag of GARBAGE_COLLECTOR_FLAGS) setFlagsFromString(flag);
  hasMarkingDeadline = !IS_NODE_20;
}

/**
 * Reports whether V8 tries to mark the whole heap within 500 ms. On a large heap it falls behind,
 * and each 64 KiB and each buffer that the main thread allocates then costs up to 5 ms of marking.
 */
export function isAllocationSlowWhileMarking(): boolean {
  return hasMarkingDeadline;
}
