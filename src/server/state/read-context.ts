export { WATCH_TOPICS } from "./topics.ts";

import type { StateTables } from "./tables/tables.ts";
import type { WatchHub, WatchSet } from "./watch.ts";

/**
 * The dependencies of table readers: the current tables and the watch hub. A restore replaces the
 * tables.
 */
export interface TableReadContext {
  readonly tables: StateTables;
  readonly hub: WatchHub;
  readonly clusterVersion: number;
  readonly compactionIndex: number;
}

/** Adds the topics to the watch set, if there is one. */
export function watchTopics(
  { hub }: TableReadContext,
  watch: WatchSet | undefined,
  ...topics: readonly string[]
): void {
  if (watch !== undefined) for (const topic of topics) watch.add(hub, "topic", topic);
}
