import { type Clock, TimeSlicer } from "../../../lib/platform/index.ts";
import type { FrozenTree } from "../../../lib/util/cow-tree.ts";
import { type JsonValue, writeLargeJson } from "../../../lib/util/json.ts";
import type { EngineRequest, EngineResponse } from "../../../model/index.ts";
import { LIST_CHUNK_BYTES } from "./limits.ts";
import { buildResponse } from "./request-context.ts";

export interface ListRequest {
  readonly request: EngineRequest;
  readonly context: { readonly platform: { readonly clock: Clock } };
}

/** Serializes a row, or returns `undefined` to omit it. */
type RowSerializer<Row> = (row: Row) => object | undefined;

/**
 * Responds with a list of rows. Yields to the event loop regularly, because serializing 100,000 rows
 * takes seconds and the leader must keep sending heartbeats.
 */
export async function respondWithList<Row>(
  { context, request }: ListRequest,
  rows: Iterable<Row>,
  serialize: RowSerializer<Row>,
): Promise<EngineResponse> {
  const slices = new TimeSlicer(context.platform.clock);
  const items: object[] = [];
  const chunks: Buffer[] = [];
  let text = "";
  for (const row of rows) {
    const item = serialize(row);
    await slices.next();
    if (item === undefined) continue;
    if (request.acceptsBytes !== true) items.push(item);
    else
      text += (text === "" && chunks.length === 0 ? "[" : ",") + writeLargeJson(item as JsonValue);
    if (text.length < LIST_CHUNK_BYTES) continue;
    chunks.push(Buffer.from(text));
    text = "";
  }
  if (text === "" && chunks.length === 0) return buildResponse(200, items);
  return buildResponse(200, Buffer.concat([...chunks, Buffer.from(`${text}]`)]));
}

/** Yields the rows of a table, ordered by ID. */
export function* iterateRows<Row>(table: FrozenTree<Row>): Generator<Row> {
  for (const [, row] of table.entries()) yield row;
}
