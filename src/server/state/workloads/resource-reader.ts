import type { TreeView } from "../../../lib/util/collections/cow-tree.ts";
import type { ResourceChange, ResourceRow } from "../../../model/index.ts";
import { createIndexedResult, type IndexedResult } from "../indexed.ts";
import { type PageScan, selectRows } from "../page-scan.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WatchSet } from "../watch.ts";

/** Reads Kubernetes objects and their recent changes. */
export class ResourceReader {
  readonly #source: TableReadContext;

  constructor(source: TableReadContext) {
    this.#source = source;
  }

  /** The live table. It changes with the next applied command. */
  get rows(): TreeView<ResourceRow> {
    return this.#source.tables.objects.rows.resources;
  }

  /**
   * Returns the rows under an ID prefix, or only those with this name if it is not empty. The list
   * starts at the ID `start`.
   */
  list(prefix: string, name: string, scan?: PageScan, start = ""): readonly ResourceRow[] {
    return selectRows(this.#source.tables.objects.rows.resources, prefix, scan, {
      start,
      select: (row) => (name === "" || row.object.metadata.name === name ? row : undefined),
    });
  }

  /**
   * Returns the changes to objects of one kind since `index`, or `undefined` if they have been
   * evicted from the history. The result's index is that of the kind's latest change.
   */
  changes(
    kind: string,
    index: number,
    watch?: WatchSet,
  ): IndexedResult<readonly ResourceChange[] | undefined> {
    const { objects, indexes } = this.#source.tables;
    const topic = WATCH_TOPICS.resources(kind);
    watchTopics(this.#source, watch, topic);
    return createIndexedResult(
      indexes.rows.get(topic) ?? 0,
      objects.resourceHistory.since(kind, index),
    );
  }
}
