import { type ConfigEntryRow, getConfigEntryId } from "../../../model/index.ts";
import { createIndexedResult, type IndexedResult } from "../indexed.ts";
import { collectRows, type PageScan } from "../page-scan.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WatchSet } from "../watch.ts";

/** The kind of the entries in which the leader keeps its own records. No API returns them. */
export const INTERNAL_CONFIG_KIND = "kvorum-internal";

/** Reads config entries. */
export class ConfigEntryReader {
  readonly #source: TableReadContext;

  constructor(source: TableReadContext) {
    this.#source = source;
  }

  /** Returns the entry with this name, or all entries of the kind. An empty kind matches all. */
  find(
    kind: string,
    name: string | undefined,
    watch?: WatchSet,
    scan?: PageScan,
  ): IndexedResult<readonly ConfigEntryRow[]> {
    const { objects, indexes } = this.#source.tables;
    const topic = WATCH_TOPICS.objects("configEntries");
    watchTopics(this.#source, watch, topic);
    const { configEntries } = objects.rows;
    const rows =
      name === undefined
        ? collectRows(configEntries, kind === "" ? "" : getConfigEntryId(kind, ""), scan)
        : [configEntries.get(getConfigEntryId(kind, name))].filter((row) => row !== undefined);
    const visible = rows.filter((row) => row.kind !== INTERNAL_CONFIG_KIND);
    return createIndexedResult(indexes.rows.get(topic) ?? 0, visible);
  }
}
