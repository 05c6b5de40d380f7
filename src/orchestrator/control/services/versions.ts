import { promoteService, withoutTimes } from "../../plan/index.ts";
import { type Handler, NO_CONTENT, respond, write } from "../call.ts";
import { rpcError } from "../errors.ts";
import { versionsJson } from "../json/service.ts";
import { findService } from "../references.ts";

/** Handles `POST /services/{id}/promote`: resumes an update that paused after its canaries. */
export const promote: Handler = async (call) => {
  const row = findService(call.view, call.id);
  if (row.updateStatus?.state !== "paused")
    throw rpcError(
      "FailedPrecondition",
      `service ${row.spec.Name} has no update that waits to be promoted`,
    );
  const promoted = promoteService(row, call.context.platform.clock.wall());
  await write(call, { table: "services", seen: row.modifyIndex, put: withoutTimes(promoted) });
  return NO_CONTENT;
};

/** Handles `GET /services/{id}/versions`: lists the versions available to `rollback=NUMBER`. */
export const listVersions: Handler = ({ view, id }) =>
  respond(200, versionsJson(findService(view, id)));
