import { KvorumError } from "../../../lib/util/errors.ts";
import { writeJson } from "../../../lib/util/json.ts";
import { formatUuid } from "../../../lib/util/uuid.ts";
import {
  DEFAULT_READ_OPTIONS,
  RESTORE_NOTES_HEADER,
  type ReadOptions,
  SNAPSHOT_KEY_HEADER,
} from "../../../model/index.ts";
import { isAdministrator } from "../../callers/index.ts";
import { getTargetDatacenter, parseWriteOptions } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import {
  buildQueryMetaHeaders,
  bytesResponse,
  emptyResponse,
  jsonResponse,
} from "../responses/route-response.ts";
import { queryParam, type Route, type RouteContext } from "../route.ts";
import { recoverRestoreOutcome } from "./restore-outcome.ts";

const DC = queryParam("dc", "text", "The target datacenter. Defaults to the agent's datacenter");

export const snapshotRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/snapshot",
    description: "Save a snapshot of the cluster state",
    parameters: [
      DC,
      queryParam("stale", "presence", "Allow any server to respond, possibly with stale data"),
      {
        name: SNAPSHOT_KEY_HEADER,
        in: "header",
        kind: "text",
        description:
          "With any value, an encrypted store returns a key for the caller's file in the same header",
      },
    ],
    responses: { 200: "A gzipped archive with checksums" },
    isAudited: true,
    async handle(call, context) {
      const { chunks, meta } = await context.backend.saveSnapshot(
        {
          options: snapshotOptions(call, context),
          ...(call.header(SNAPSHOT_KEY_HEADER.toLowerCase()) !== "" && { wantsFileKey: true }),
          ...(await describeCaller(call, context)),
        },
        call.onGone,
      );
      const keyHeader = meta.fileKey === undefined ? [] : [SNAPSHOT_KEY_HEADER, meta.fileKey];
      const headers = [...buildQueryMetaHeaders(meta), ...keyHeader];
      return bytesResponse("application/x-gzip", { chunks }, headers);
    },
  },
  {
    method: "PUT",
    path: "/v1/snapshot",
    description: "Replace the cluster state with a snapshot",
    parameters: [
      DC,
      queryParam(
        "restore-acls",
        "boolean",
        "Also replace the ACL tokens, roles and policies with those of an earlier snapshot of this cluster",
      ),
    ],
    body: {
      kind: "stream",
      description:
        "A snapshot archive from GET /v1/snapshot, of Kvorum or Consul. It may be encrypted with the leader's storage key",
    },
    responses: {
      200: "The snapshot was restored. `Warnings` lists any stopped workloads, forgotten volumes and skipped Consul records",
      500: "The archive is corrupt, or the restore was interrupted. The state is unchanged, unless `X-Kvorum-Outcome` is `unknown`",
    },
    async handle(call, context) {
      if (call.query.has("stale"))
        throw new KvorumError("internal", "stale not allowed for restore");
      const attempt = {
        id: formatUuid(context.platform.random.bytes(16)),
        options: parseWriteOptions(call, context),
      };
      const report = await context.backend
        .restoreSnapshot(
          {
            ...attempt,
            body: call.stream,
            ...(["", "true"].includes(call.query.all("restore-acls")[0] ?? "false") && {
              restoresAcls: true,
            }),
            ...(await describeCaller(call, context)),
          },
          call.onGone,
        )
        .catch((error: unknown) => recoverRestoreOutcome(context, attempt, error));
      const { warnings = [], notes = [] } = report ?? {};
      // The notes are in a header, because Consul's clients expect no body.
      const headers =
        notes.length === 0 ? [] : [RESTORE_NOTES_HEADER, encodeURIComponent(notes.join("\n"))];
      return warnings.length === 0
        ? emptyResponse(200, headers)
        : jsonResponse(writeJson({ Warnings: warnings }), headers);
    },
  },
];

async function describeCaller(
  { source: { origin } }: HttpApiRequest,
  { callers }: RouteContext,
): Promise<{ readonly isUnprivileged?: true }> {
  if (callers === undefined || origin === undefined) return {};
  return (await isAdministrator(callers, origin)) ? {} : { isUnprivileged: true };
}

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
