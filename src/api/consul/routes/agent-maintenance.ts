import { quoteGoString } from "../../../lib/util/encoding/go-quote.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { MaintenanceRequest } from "../../../model/index.ts";
import { parseBool } from "../numbers.ts";
import type { HttpApiRequest } from "../request.ts";

/** Parses a maintenance request. Throws `BadRequestError` with Consul's messages. */
export function parseMaintenanceRequest(call: HttpApiRequest): MaintenanceRequest {
  if (!call.query.has("enable")) throw new BadRequestError("Missing value for enable");
  const raw = call.query.get("enable");
  const enable = parseBool(raw);
  if (typeof enable === "string")
    throw new BadRequestError(`Invalid value for enable: ${quoteGoString(raw)}`);
  return { enable, reason: call.query.get("reason"), token: call.token };
}
