import { type JsonValue, writeLargeJson } from "../../lib/util/json.ts";
import type { EngineResponse } from "../../model/index.ts";
import { Slices } from "../slices.ts";
import { answer, type Call } from "./call.ts";
import { LIST_CHUNK_ROWS } from "./limits.ts";

/** Answers with the rows that `show` does not leave out. Works in short turns: a hundred thousand rows take seconds, and the leader has heartbeats to send. */
export async function listAnswer<Row>({ context, request }: Call, rows: readonly Row[], show: (row: Row) => object | undefined): Promise<EngineResponse> {
  const slices = new Slices(context.platform.clock);
  const encodes = request.acceptsBytes === true && rows.length > LIST_CHUNK_ROWS;
  const items: object[] = [];
  const chunks: Buffer[] = [];
  for (let at = 0; at < rows.length; at += LIST_CHUNK_ROWS) {
    const shown = rows.slice(at, at + LIST_CHUNK_ROWS).flatMap((row) => show(row) ?? []);
    if (!encodes) items.push(...shown);
    else if (shown.length > 0) chunks.push(Buffer.from((chunks.length === 0 ? "[" : ",") + writeLargeJson(shown as JsonValue).slice(1, -1)));
    await slices.next();
  }
  return answer(200, chunks.length === 0 ? items : Buffer.concat([...chunks, Buffer.from("]")]));
}
