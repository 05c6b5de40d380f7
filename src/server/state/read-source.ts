export { TOPIC } from "./topics.ts";

import type { Tables } from "./tables/tables.ts";
import type { WatchHub, WatchSet } from "./watch.ts";

/**
 * The dependencies of table readers: the current tables and the watch hub. A restore replaces the
 * tables.
 */
export interface ReadSource {
  readonly tables: Tables;
  readonly hub: WatchHub;
}

/** Adds the topics to the watch set, if there is one. */
export function watchTopics(
  { hub }: ReadSource,
  watch: WatchSet | undefined,
  ...topics: readonly string[]
): void {
  if (watch !== undefined) for (const topic of topics) watch.add(hub, "topic", topic);
}
