import { list, record } from "../../../lib/util/shape.ts";
import { coordinateShape, type NodeCoordinate } from "../../../model/index.ts";
import { command, quiet } from "../command.ts";
import { type Indexed, indexed } from "../indexed.ts";
import { type Reading, TOPIC, watchTopics } from "../reading.ts";
import type { WriteTx } from "../tx.ts";
import type { WatchSet } from "../watch.ts";
import { fold, under } from "./keys.ts";

export const COORDINATE_COMMANDS = {
  "coordinates.update": command({
    number: 11,
    since: 0,
    body: record<{ readonly updates: readonly NodeCoordinate[] }>({ updates: list(coordinateShape) }),
    apply: quiet((tx, { updates }) => applyCoordinates(tx, updates)),
  }),
};

/** Sets the coordinates of nodes that are there; others are left out, since a node may go while its update is on the way. */
export function applyCoordinates(tx: WriteTx, updates: readonly NodeCoordinate[]): void {
  for (const update of updates) {
    if (tx.tables.nodes.rows.get(fold(update.node)) === undefined) continue;
    tx.tables.coordinates.put(update);
    changed(tx, update.node);
  }
  tx.bump("coordinates");
}

export function deleteCoordinates(tx: WriteTx, node: string): void {
  if (tx.tables.coordinates.rows.deletePrefix(under(fold(node))) > 0) changed(tx, node);
}

function changed(tx: WriteTx, node: string): void {
  tx.bump("coordinates");
  tx.changedTopic(TOPIC.coordinates);
  tx.changedTopic(TOPIC.coordinatesOfNode(fold(node)));
}

/** Reads of coordinates; their index is the table's. */
export class CoordinateReader {
  readonly #from: Reading;

  constructor(from: Reading) {
    this.#from = from;
  }

  node(node: string, watch?: WatchSet): Indexed<readonly NodeCoordinate[]> {
    watchTopics(this.#from, watch, TOPIC.coordinatesOfNode(fold(node)));
    return this.#indexed(this.#from.tables.coordinates.rows.valuesUnder(under(fold(node))));
  }

  list(watch?: WatchSet): Indexed<readonly NodeCoordinate[]> {
    watchTopics(this.#from, watch, TOPIC.coordinates);
    return this.#indexed(this.#from.tables.coordinates.rows.valuesUnder(""));
  }

  #indexed<T>(value: T): Indexed<T> {
    return indexed(this.#from.tables.indexOf("coordinates"), value);
  }
}
