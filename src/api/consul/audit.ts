import { formatAddress } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { redactUrlTokens } from "./redact.ts";
import type { HttpApiRequest } from "./request.ts";
import type { RouteContext } from "./route.ts";

const READ_METHODS = ["GET", "HEAD", "OPTIONS"];
/**
 * The path prefix of requests that carry the data of an open stream. These requests are not audited
 * as writes, because the request that opened the stream already was.
 */
const STREAM_DATA_PATH = "/v1/workload/stream/";

/** Writes an audit record for a completed request that was a write or was denied. */
export function writeAuditRecord(
  call: HttpApiRequest,
  status: number,
  context: RouteContext,
): void {
  const { audit: write } = context.platform;
  if (write === undefined) return;
  const isRoutine = READ_METHODS.includes(call.method) || call.path.startsWith(STREAM_DATA_PATH);
  if (isRoutine && status !== 403) return;
  const { remoteAddress, remotePort } = call.source;
  const record = {
    method: call.method,
    path: redactUrlTokens(byteStringToUtf8(call.path), status < 400),
    from: remoteAddress === undefined ? "" : formatAddress(remoteAddress, remotePort),
    userAgent: call.header("user-agent"),
    host: call.header("host"),
    status,
  };
  if (!context.config.accessControl) return write({ ...record, accessorId: "" });
  context.access.authorizer(call.token).then(
    ({ accessorId }) => write({ ...record, accessorId }),
    (error: unknown) => {
      crashOnBug(error);
      write({ ...record, accessorId: "" }); // The token is unknown.
    },
  );
}
