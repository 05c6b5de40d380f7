import { encodeJsonList, sendJsonStream } from "../../../lib/platform/index.ts";
import { CancelledError } from "../../../lib/util/errors.ts";
import { type PageStream, prependPages } from "../../../lib/util/page-stream.ts";
import type { VersionedObject } from "./client.ts";
import type { ApiRequest } from "./request.ts";

/** The representation of a list: its other fields, and the array that has an item per object. */
export interface ListFormat {
  readonly envelope: { readonly metadata: object; readonly [field: string]: unknown };
  readonly field: "items" | "rows";
  /** Returns an object's item, or `undefined` to omit the object. */
  toItem(object: VersionedObject): object | undefined;
}

/**
 * Streams a list as the response. The next page is read when the client has the previous one. The
 * metadata comes last, because `getContinuation` knows its fields only then.
 */
export async function sendList(
  { http, clock }: Pick<ApiRequest, "http" | "clock">,
  pages: PageStream<readonly VersionedObject[]>,
  { envelope: { metadata, ...envelope }, field, toItem }: ListFormat,
  getContinuation = (): object => ({}),
): Promise<undefined> {
  const json = encodeJsonList(clock, pages, {
    open: `${JSON.stringify(envelope).slice(0, -1)},"${field}":[`,
    close: () => `],"metadata":${JSON.stringify({ ...metadata, ...getContinuation() })}}`,
    writeRow: (object) => JSON.stringify(toItem(object)) ?? "",
  });
  // An early failure, such as that of a conversion webhook, can still be sent as a Status.
  const first = await json.next().catch((error: unknown) => {
    json[Symbol.dispose]();
    throw error;
  });
  http.respond = false;
  http.res.writeHead(200, { "Content-Type": "application/json; charset=utf-8" });
  try {
    await sendJsonStream(clock, prependPages(first ? [first] : [], json), http.res);
  } catch (error) {
    if (!(error instanceof CancelledError)) throw error;
  }
}
