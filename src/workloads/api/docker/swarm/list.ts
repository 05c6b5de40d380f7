import { type Clock, TimeSlicer } from "../../../../lib/platform/index.ts";
import type { FrozenTree } from "../../../../lib/util/collections/cow-tree.ts";
import { type JsonValue, writeLargeJson } from "../../../../lib/util/json.ts";
import { prependPages } from "../../../../lib/util/page-stream.ts";
import type { EngineResponse } from "../../../../model/workload/index.ts";
import { buildResponse, type SwarmReadContext } from "./request-context.ts";

/** Approximate size of the chunks in which a list is encoded. */
const LIST_CHUNK_BYTES = 128 * 1024;
/** Number of list rows that one step serializes, which takes a few milliseconds at most. */
const LIST_ROWS_PER_STEP = 64;

export interface ListRequest extends Pick<SwarmReadContext, "request" | "openChunks"> {
  readonly context: { readonly platform: { readonly clock: Clock } };
}

/** Serializes a row, or returns `undefined` to omit it. */
type RowSerializer<Row> = (row: Row) => object | undefined;

const EMPTY_LIST = Buffer.from("[]");

/**
 * Responds with a list of rows, in time slices. If the caller accepts chunks, a long list is
 * serialized only as fast as the caller reads it.
 */
export async function respondWithList<Row>(
  { context, request, openChunks }: ListRequest,
  rows: Iterable<Row>,
  serialize: RowSerializer<Row>,
): Promise<EngineResponse> {
  const slices = new TimeSlicer(context.platform.clock);
  if (request.acceptsBytes !== true)
    return buildResponse(200, await slices.drive(serializeRows(rows, serialize)));
  const steps = encodeChunks(rows, serialize);
  const chunks: Uint8Array[] = [];
  for (let step = steps.next(); step.done !== true; step = steps.next()) {
    if (step.value !== undefined) chunks.push(step.value);
    if (openChunks !== undefined && chunks.length === 2) {
      const more = prependPages(
        chunks.slice(1),
        openChunks(() => steps),
      );
      return { status: 200, body: chunks[0], more };
    }
    await slices.next();
  }
  const body = Buffer.concat(chunks);
  return buildResponse(200, body.equals(EMPTY_LIST) ? [] : body);
}

/** Yields the rows of a table, ordered by ID. */
export function* iterateRows<Row>(table: FrozenTree<Row>): Generator<Row> {
  for (const [, row] of table.entries()) yield row;
}

function* serializeRows<Row>(
  rows: Iterable<Row>,
  serialize: RowSerializer<Row>,
): Generator<void, readonly object[]> {
  const items: object[] = [];
  for (const row of rows) {
    const item = serialize(row);
    if (item !== undefined) items.push(item);
    yield;
  }
  return items;
}

/** Encodes a JSON list. Yields each chunk, and `undefined` after a step that completes none. */
function* encodeChunks<Row>(
  rows: Iterable<Row>,
  serialize: RowSerializer<Row>,
): Generator<Uint8Array | undefined> {
  let text = "[";
  let separator = "";
  let visited = 0;
  for (const row of rows) {
    const item = serialize(row);
    if (item !== undefined) {
      text += separator + writeLargeJson(item as JsonValue);
      separator = ",";
    }
    if (text.length >= LIST_CHUNK_BYTES) {
      yield Buffer.from(text);
      text = "";
    } else if (++visited % LIST_ROWS_PER_STEP === 0) yield undefined;
  }
  yield Buffer.from(`${text}]`);
}
