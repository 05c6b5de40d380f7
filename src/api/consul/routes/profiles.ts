import { KvorumError } from "../../../lib/util/errors.ts";
import { parseUint } from "../numbers.ts";
import { bytesResponse, jsonResponse, textResponse } from "../responses/route-response.ts";
import { pathParam, queryParam, type Route } from "../route.ts";

/**
 * Default duration of a CPU profile, as in Go. The duration is capped because the profile is held
 * in memory.
 */
const DEFAULT_CPU_PROFILE_SECONDS = 30;
const MAX_CPU_PROFILE_SECONDS = 120;

/**
 * Serves process profiles at Go's `pprof` paths, where the `debug` command expects them. The
 * profiles are in V8's formats.
 */
export const profileRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/debug/pprof/*profile",
    description: "Capture a V8 profile of the agent as JSON; requires enable_debug",
    parameters: [
      pathParam(
        "profile",
        "profile: CPU time by function (.cpuprofile). heap: memory use by heap space. goroutine: pending operations by type",
      ),
      queryParam(
        "seconds",
        "integer",
        "Duration of the CPU profile in seconds. Defaults to 30 and is capped at 120",
      ),
    ],
    responses: {
      200: "The profile",
      401: "enable_debug is off",
      404: "The profile name is unknown",
      500: "Another profile is in progress",
    },
    async handle(call, context) {
      const { profiler } = context.agent;
      if (profiler === undefined) return textResponse(401, "ACL support disabled");
      switch (call.name) {
        case "profile":
          return bytesResponse(
            "application/json",
            await profiler.processor(
              1_000 * parseProfileSeconds(call.query.get("seconds")),
              call.onGone,
            ),
          );
        case "heap":
          return jsonResponse(profiler.memory());
        case "goroutine":
          return jsonResponse(profiler.waits());
        default:
          return textResponse(404, "Unknown profile\n");
      }
    },
  },
];

function parseProfileSeconds(text: string): number {
  if (text === "") return DEFAULT_CPU_PROFILE_SECONDS;
  const seconds = parseUint(text);
  if (typeof seconds === "string") throw new KvorumError("bad-request", seconds);
  return Math.min(Math.max(1, Number(seconds)), MAX_CPU_PROFILE_SECONDS);
}
