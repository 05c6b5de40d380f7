import { omitStoreMetadata, promoteService } from "../../plan/index.ts";
import { buildResponse, commitChanges, NO_CONTENT, type SwarmRouteHandler } from "../call.ts";
import { rpcError } from "../errors.ts";
import { serializeServiceVersions } from "../json/service.ts";
import { findService } from "../references.ts";

/** Handles `POST /services/{id}/promote`: resumes an update that paused after its canaries. */
export const promoteServiceUpdate: SwarmRouteHandler = async (call) => {
  const row = findService(call.view, call.id);
  if (row.updateStatus?.state !== "paused")
    throw rpcError(
      "FailedPrecondition",
      `service ${row.spec.Name} has no update that waits to be promoted`,
    );
  const promoted = promoteService(row, call.context.platform.clock.wall());
  await commitChanges(call, {
    table: "services",
    seen: row.modifyIndex,
    put: omitStoreMetadata(promoted),
  });
  return NO_CONTENT;
};

/** Handles `GET /services/{id}/versions`: lists the versions available to `rollback=NUMBER`. */
export const listVersions: SwarmRouteHandler = ({ view, id }) =>
  buildResponse(200, serializeServiceVersions(findService(view, id)));
