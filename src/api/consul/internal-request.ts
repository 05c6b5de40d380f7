import { Readable } from "node:stream";
import { onAbort } from "../../lib/util/async/abort.ts";
import { toAwaitable } from "../../lib/util/async/maybe-async.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { QueryParams } from "./query.ts";
import { HttpApiRequest } from "./request.ts";
import { resolveRequestTarget } from "./resolve.ts";
import type { RouteResponse } from "./responses/route-response.ts";
import type { RouteContext } from "./route.ts";
import { RouteTable } from "./table.ts";

/** An API request that has no connection of its own. */
export interface InternalRequest {
  readonly method: string;
  readonly url: string;
  readonly token: string;
  /** Header names are in lowercase. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer | AsyncIterable<Uint8Array> | undefined;
  readonly signal: AbortSignal;
}

/**
 * Returns a function that runs a route's handler in this process. It skips the agent's access
 * checks, so it is suitable only for routes that the servers authorize.
 */
export function createRouteCaller(
  context: RouteContext,
): (request: InternalRequest) => Promise<RouteResponse> {
  const table = new RouteTable(context.routes);
  return async ({ method, url, token, headers = {}, body = Buffer.alloc(0), signal }) => {
    const target = resolveRequestTarget(url, table);
    if (target.kind !== "endpoint") throw new BadRequestError("Invalid request path");
    const route = target.endpoint.byMethod.get(method) ?? target.endpoint.fallback;
    const query = QueryParams.parse(target.rawQuery);
    if (route === undefined || query === undefined) throw new BadRequestError("Invalid request");
    const call = new HttpApiRequest(
      { ...target, query },
      {
        method,
        url,
        remoteAddress: undefined,
        remotePort: undefined,
        mayComeFromBrowser: false,
        header: (name) => (name === "x-consul-token" ? token : (headers[name] ?? "")),
        onGone: (cancel) => onAbort(signal, cancel),
        sendContinue: () => undefined,
        stream: Buffer.isBuffer(body) ? Readable.from(body) : body,
      },
    );
    if (Buffer.isBuffer(body)) call.body = body;
    return toAwaitable(route.handle(call, context));
  };
}
