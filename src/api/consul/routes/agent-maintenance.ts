import { BadRequestError } from "../../../lib/util/errors.ts";
import { goQuote } from "../../../lib/util/go-quote.ts";
import type { Call } from "../call.ts";
import { parseBool } from "../numbers.ts";
import type { MaintenanceRequest } from "../ports.ts";

/** What a request about maintenance asks for. Throws `BadRequestError` with Consul's texts. */
export function maintenanceWish(call: Call): MaintenanceRequest {
  if (!call.query.has("enable")) throw new BadRequestError("Missing value for enable");
  const said = call.query.get("enable");
  const enable = parseBool(said);
  if (typeof enable === "string") throw new BadRequestError(`Invalid value for enable: ${goQuote(said)}`);
  return { enable, reason: call.query.get("reason"), token: call.token };
}
