import { type ConfigEntryRow, getConfigEntryId } from "../../../model/index.ts";
import { type Indexed, indexed } from "../indexed.ts";
import { type ReadSource, TOPIC, watchTopics } from "../read-source.ts";
import type { WatchSet } from "../watch.ts";

/** Reads config entries. */
export class ConfigEntryReader {
  readonly #source: ReadSource;

  constructor(source: ReadSource) {
    this.#source = source;
  }

  /** Returns the entry with this name, or all entries of the kind. An empty kind matches all. */
  find(
    kind: string,
    name: string | undefined,
    watch?: WatchSet,
  ): Indexed<readonly ConfigEntryRow[]> {
    const { objects, indexes } = this.#source.tables;
    const topic = TOPIC.objects("configEntries");
    watchTopics(this.#source, watch, topic);
    const { configEntries } = objects.rows;
    const rows =
      name === undefined
        ? configEntries.valuesUnder(kind === "" ? "" : getConfigEntryId(kind, ""))
        : [configEntries.get(getConfigEntryId(kind, name))].filter((row) => row !== undefined);
    return indexed(indexes.rows.get(topic) ?? 0, rows);
  }
}
