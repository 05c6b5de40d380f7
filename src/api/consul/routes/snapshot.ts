import { KvorumError } from "../../../lib/util/errors.ts";
import { writeJson } from "../../../lib/util/json.ts";
import { DEFAULT_READ_OPTIONS, type ReadOptions } from "../../../model/index.ts";
import { getTargetDatacenter, parseWriteOptions } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import {
  buildQueryMetaHeaders,
  bytesResponse,
  emptyResponse,
  jsonResponse,
} from "../responses/route-response.ts";
import { queryParam, type Route, type RouteContext } from "../route.ts";

const DC = queryParam("dc", "text", "The target datacenter. Defaults to the agent's datacenter");

export const snapshotRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/snapshot",
    description: "Save a snapshot of the cluster state",
    parameters: [
      DC,
      queryParam("stale", "presence", "Allow any server to respond, possibly with stale data"),
    ],
    responses: { 200: "A gzipped archive with checksums" },
    async handle(call, context) {
      const { chunks, meta } = await context.backend.saveSnapshot(
        { options: snapshotOptions(call, context) },
        call.onGone,
      );
      return bytesResponse("application/x-gzip", { chunks }, buildQueryMetaHeaders(meta));
    },
  },
  {
    method: "PUT",
    path: "/v1/snapshot",
    description: "Replace the cluster state with a snapshot",
    parameters: [DC],
    body: {
      kind: "stream",
      description: "A snapshot archive from GET /v1/snapshot, of Kvorum or Consul",
    },
    responses: {
      200: "The snapshot was restored. `Warnings` lists any stopped workloads, forgotten volumes and skipped Consul records",
      500: "The archive is corrupt or is not a snapshot; the state is unchanged",
    },
    async handle(call, context) {
      if (call.query.has("stale"))
        throw new KvorumError("internal", "stale not allowed for restore");
      const report = await context.backend.restoreSnapshot(
        {
          options: parseWriteOptions(call, context),
          body: call.stream,
        },
        call.onGone,
      );
      return report === undefined
        ? emptyResponse(200)
        : jsonResponse(writeJson({ Warnings: report.warnings }));
    },
  },
];

/**
 * Parses the read options for a snapshot. Unlike other reads, `stale` may be combined with
 * `consistent`, which is ignored.
 */
function snapshotOptions(call: HttpApiRequest, context: RouteContext): ReadOptions {
  return {
    ...DEFAULT_READ_OPTIONS,
    datacenter: getTargetDatacenter(call, context),
    token: call.token,
    consistency: call.query.has("stale") ? "stale" : "default",
  };
}
