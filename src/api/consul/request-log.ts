import { formatAddress } from "../../lib/platform/index.ts";
import { byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { formatDurationMs } from "../../lib/util/duration.ts";
import { finishAudit } from "./audit.ts";
import type { HttpContext } from "./context.ts";
import { redactUrlTokens } from "./redact.ts";
import { logRefusedResponse } from "./refusals.ts";
import type { AuditedResponse, HttpApiRequest } from "./request.ts";
import type { HttpEndpoint } from "./table.ts";

/** Records a completed API request in the metrics, the audit log and the debug log. */
export function recordRequest(
  endpoint: HttpEndpoint,
  call: HttpApiRequest,
  response: AuditedResponse,
  startedAt: number,
  { routeContext, timers, saturation }: HttpContext,
): void {
  const latencyMs = routeContext.platform.clock.now() - startedAt;
  timers.observe(endpoint, call.method, latencyMs);
  if (saturation.count()) {
    const path = redactUrlTokens(byteStringToUtf8(call.path));
    saturation.sample(call.source.remoteAddress ?? "a Unix socket", `${call.method} ${path}`);
  }
  if (response.status >= 400) logRefusedResponse(call, response.status, routeContext.log);
  finishAudit(endpoint.byMethod.get(call.method), call, response, routeContext);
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
