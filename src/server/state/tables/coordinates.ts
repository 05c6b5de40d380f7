import { list, record } from "../../../lib/util/schema.ts";
import { coordinateSchema, type NodeCoordinate } from "../../../model/index.ts";
import { defineCommand, wrapVoidCommand } from "../command.ts";
import { createIndexedResult, type IndexedResult } from "../indexed.ts";
import { collectRows, type PageScan } from "../page-scan.ts";
import { type TableReadContext, WATCH_TOPICS, watchTopics } from "../read-context.ts";
import type { WriteTx } from "../tx.ts";
import type { WatchSet } from "../watch.ts";
import { buildCompoundKeyPrefix, normalizeNameCase } from "./keys.ts";

export const COORDINATE_COMMANDS = {
  "coordinates.update": defineCommand({
    number: 11,
    since: 0,
    body: record<{ readonly updates: readonly NodeCoordinate[] }>({
      updates: list(coordinateSchema),
    }),
    apply: wrapVoidCommand((tx, { updates }) => applyCoordinates(tx, updates)),
  }),
};

/**
 * Sets node coordinates. Skips unknown nodes, which may have been removed while the update was in
 * flight.
 */
function applyCoordinates(tx: WriteTx, updates: readonly NodeCoordinate[]): void {
  for (const update of updates) {
    if (tx.tables.nodes.rows.get(normalizeNameCase(update.node)) === undefined) continue;
    tx.tables.coordinates.put(update);
    recordChange(tx, update.node);
  }
  tx.bump("coordinates");
}

export function deleteCoordinates(tx: WriteTx, node: string): void {
  if (tx.tables.coordinates.rows.deletePrefix(buildCompoundKeyPrefix(normalizeNameCase(node))) > 0)
    recordChange(tx, node);
}

function recordChange(tx: WriteTx, node: string): void {
  tx.bump("coordinates");
  tx.changedTopic(WATCH_TOPICS.coordinates);
  tx.changedTopic(WATCH_TOPICS.coordinatesOfNode(normalizeNameCase(node)));
}

/** Reads network coordinates. All reads use the table's index. */
export class CoordinateReader {
  readonly #source: TableReadContext;

  constructor(source: TableReadContext) {
    this.#source = source;
  }

  node(node: string, watch?: WatchSet): IndexedResult<readonly NodeCoordinate[]> {
    watchTopics(this.#source, watch, WATCH_TOPICS.coordinatesOfNode(normalizeNameCase(node)));
    return this.#indexed(
      this.#source.tables.coordinates.rows.valuesUnder(
        buildCompoundKeyPrefix(normalizeNameCase(node)),
      ),
    );
  }

  list(watch?: WatchSet, scan?: PageScan): IndexedResult<readonly NodeCoordinate[]> {
    watchTopics(this.#source, watch, WATCH_TOPICS.coordinates);
    return this.#indexed(collectRows(this.#source.tables.coordinates.rows, "", scan));
  }

  #indexed<T>(value: T): IndexedResult<T> {
    return createIndexedResult(this.#source.tables.indexOf("coordinates"), value);
  }
}
