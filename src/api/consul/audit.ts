import { formatAddress } from "../../lib/platform/index.ts";
import { passBugs } from "../../lib/util/assert.ts";
import { byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import type { Call } from "./call.ts";
import { withoutTokens } from "./hidden.ts";
import type { RouteContext } from "./route.ts";

const READS = ["GET", "HEAD", "OPTIONS"];

/** Writes down a call that changed something, or was refused, once it has been answered. */
export function audit(call: Call, status: number, context: RouteContext): void {
  const { audit: write } = context.platform;
  if (write === undefined || (READS.includes(call.method) && status !== 403)) return;
  const { remoteAddress, remotePort } = call.source;
  const record = {
    method: call.method,
    path: withoutTokens(byteStringToUtf8(call.path), status < 400),
    from: remoteAddress === undefined ? "" : formatAddress(remoteAddress, remotePort),
    userAgent: call.header("user-agent"),
    host: call.header("host"),
    status,
  };
  if (!context.config.accessControl) return write({ ...record, accessorId: "" });
  context.access.authorizer(call.token).then(
    ({ accessorId }) => write({ ...record, accessorId }),
    (error: unknown) => {
      passBugs(error);
      write({ ...record, accessorId: "" }); // a token that nobody knows
    },
  );
}
