import { list, record } from "../../../lib/util/schema.ts";
import { coordinateSchema, type NodeCoordinate } from "../../../model/index.ts";
import { defineCommand, withoutResult } from "../command.ts";
import { type Indexed, indexed } from "../indexed.ts";
import { type ReadSource, TOPIC, watchTopics } from "../read-source.ts";
import type { WriteTx } from "../tx.ts";
import type { WatchSet } from "../watch.ts";
import { compoundKeyPrefix, foldName } from "./keys.ts";

export const COORDINATE_COMMANDS = {
  "coordinates.update": defineCommand({
    number: 11,
    since: 0,
    body: record<{ readonly updates: readonly NodeCoordinate[] }>({
      updates: list(coordinateSchema),
    }),
    apply: withoutResult((tx, { updates }) => applyCoordinates(tx, updates)),
  }),
};

/**
 * Sets node coordinates. Skips unknown nodes, which may have been removed while the update was in
 * flight.
 */
export function applyCoordinates(tx: WriteTx, updates: readonly NodeCoordinate[]): void {
  for (const update of updates) {
    if (tx.tables.nodes.rows.get(foldName(update.node)) === undefined) continue;
    tx.tables.coordinates.put(update);
    recordChange(tx, update.node);
  }
  tx.bump("coordinates");
}

export function deleteCoordinates(tx: WriteTx, node: string): void {
  if (tx.tables.coordinates.rows.deletePrefix(compoundKeyPrefix(foldName(node))) > 0)
    recordChange(tx, node);
}

function recordChange(tx: WriteTx, node: string): void {
  tx.bump("coordinates");
  tx.changedTopic(TOPIC.coordinates);
  tx.changedTopic(TOPIC.coordinatesOfNode(foldName(node)));
}

/** Reads network coordinates. All reads use the table's index. */
export class CoordinateReader {
  readonly #source: ReadSource;

  constructor(source: ReadSource) {
    this.#source = source;
  }

  node(node: string, watch?: WatchSet): Indexed<readonly NodeCoordinate[]> {
    watchTopics(this.#source, watch, TOPIC.coordinatesOfNode(foldName(node)));
    return this.#indexed(
      this.#source.tables.coordinates.rows.valuesUnder(compoundKeyPrefix(foldName(node))),
    );
  }

  list(watch?: WatchSet): Indexed<readonly NodeCoordinate[]> {
    watchTopics(this.#source, watch, TOPIC.coordinates);
    return this.#indexed(this.#source.tables.coordinates.rows.valuesUnder(""));
  }

  #indexed<T>(value: T): Indexed<T> {
    return indexed(this.#source.tables.indexOf("coordinates"), value);
  }
}
