import { promoteService, withoutTimes } from "../../plan/index.ts";
import { answer, type Handler, NO_CONTENT, write } from "../call.ts";
import { refusal } from "../fault.ts";
import { versionsJson } from "../json/service.ts";
import { findService } from "../references.ts";

/** `POST /services/{id}/promote`: lets an update go on that waits after its canaries. */
export const promote: Handler = async (call) => {
  const row = findService(call.view, call.id);
  if (row.updateStatus?.state !== "paused") throw refusal("FailedPrecondition", `service ${row.spec.Name} has no update that waits to be promoted`);
  const promoted = promoteService(row, call.context.platform.clock.wall());
  await write(call, { table: "services", seen: row.modifyIndex, put: withoutTimes(promoted) });
  return NO_CONTENT;
};

/** `GET /services/{id}/versions`: what an update with `rollback=NUMBER` can return to. */
export const listVersions: Handler = ({ view, id }) => answer(200, versionsJson(findService(view, id)));
