import { omitStoreMetadata, promoteService } from "../../plan/index.ts";
import { buildResponse, NO_CONTENT, type SwarmRouteHandler } from "../call.ts";
import { preconditionError } from "../errors.ts";
import { serializeServiceVersions } from "../json/service.ts";
import { checkOwner } from "../ownership.ts";
import { findService } from "../references.ts";

/** Handles `POST /services/{id}/promote`: resumes an update that paused after its canaries. */
export const promoteServiceUpdate: SwarmRouteHandler = (call) => {
  const row = findService(call.view, call.id);
  checkOwner("service", row.spec);
  if (row.updateStatus?.state !== "paused")
    throw preconditionError(`service ${row.spec.Name} has no update that waits to be promoted`);
  const promoted = promoteService(row, call.context.platform.clock.wall());
  call.tx.put("services", omitStoreMetadata(promoted));
  return NO_CONTENT;
};

/** Handles `GET /services/{id}/versions`: lists the versions available to `rollback=NUMBER`. */
export const listVersions: SwarmRouteHandler = ({ view, id }) =>
  buildResponse(200, serializeServiceVersions(findService(view, id)));
