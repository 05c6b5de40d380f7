import { formatAddress } from "../../lib/platform/index.ts";
import { formatDurationMs } from "../../lib/util/duration.ts";
import { writeAuditRecord } from "./audit.ts";
import type { HttpContext } from "./context.ts";
import { redactUrlTokens } from "./redact.ts";
import type { HttpApiRequest } from "./request.ts";
import type { HttpEndpoint } from "./table.ts";

/** Records a completed API request in the metrics, the audit log and the debug log. */
export function recordRequest(
  endpoint: HttpEndpoint,
  call: HttpApiRequest,
  status: number,
  startedAt: number,
  { routeContext, timers }: HttpContext,
): void {
  const latencyMs = routeContext.platform.clock.now() - startedAt;
  timers.observe(endpoint, call.method, latencyMs);
  writeAuditRecord(call, status, routeContext);
  if (routeContext.log.wants?.("debug") !== true) return;
  const { method, url, remoteAddress, remotePort } = call.source;
  const from = formatAddress(remoteAddress, remotePort);
  routeContext.log.debug("Request finished", {
    method,
    url: redactUrlTokens(url),
    from,
    latency: formatDurationMs(latencyMs),
  });
}
