export { TOPIC } from "./topics.ts";

import type { Tables } from "./tables/tables.ts";
import type { WatchHub, WatchSet } from "./watch.ts";

/** What readers read: the tables of now (another object after a restore), and who is told of changes. */
export interface Reading {
  readonly tables: Tables;
  readonly hub: WatchHub;
}

/** Notes that these topics were read. */
export function watchTopics({ hub }: Reading, watch: WatchSet | undefined, ...topics: readonly string[]): void {
  if (watch !== undefined) for (const topic of topics) watch.add(hub, "topic", topic);
}
