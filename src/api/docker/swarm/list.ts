import { TimeSlicer } from "../../../lib/platform/index.ts";
import { type JsonValue, writeLargeJson } from "../../../lib/util/json.ts";
import type { EngineResponse } from "../../../model/index.ts";
import { LIST_SERIALIZATION_BATCH_SIZE } from "./limits.ts";
import { buildResponse, type SwarmReadContext } from "./request-context.ts";

/**
 * Responds with a list of rows, each serialized by `show`. Rows for which `show` returns
 * `undefined` are omitted. Yields to the event loop regularly, because serializing 100,000 rows
 * takes seconds and the leader must keep sending heartbeats.
 */
export async function respondWithList<Row>(
  { context, request }: SwarmReadContext,
  rows: readonly Row[],
  show: (row: Row) => object | undefined,
): Promise<EngineResponse> {
  const slices = new TimeSlicer(context.platform.clock);
  const encodes = request.acceptsBytes === true && rows.length > LIST_SERIALIZATION_BATCH_SIZE;
  const items: object[] = [];
  const chunks: Buffer[] = [];
  for (let at = 0; at < rows.length; at += LIST_SERIALIZATION_BATCH_SIZE) {
    const shown = rows
      .slice(at, at + LIST_SERIALIZATION_BATCH_SIZE)
      .flatMap((row) => show(row) ?? []);
    if (!encodes) items.push(...shown);
    else if (shown.length > 0)
      chunks.push(
        Buffer.from(
          (chunks.length === 0 ? "[" : ",") + writeLargeJson(shown as JsonValue).slice(1, -1),
        ),
      );
    await slices.next();
  }
  return buildResponse(
    200,
    chunks.length === 0 ? items : Buffer.concat([...chunks, Buffer.from("]")]),
  );
}
