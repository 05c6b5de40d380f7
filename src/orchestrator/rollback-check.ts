import { sleepUnlessAborted } from "../lib/platform/index.ts";
import {
  ControlError,
  type ControlFailure,
  type ControlRequest,
  type DeliverySearch,
  listDeliveries,
  parseDeliveredImage,
} from "../model/workload/index.ts";
import type { OrchestratorContext } from "../server/index.ts";
import { findService } from "./control/references.ts";
import { rollBackService } from "./plan/index.ts";

const POLL_INTERVAL_MS = 100;
/** Timeout for asking the nodes for an image. The rollback proceeds if it expires. */
const SEARCH_TIMEOUT_MS = 4_000;

/** Returns the refusal of a rollback whose built image or files no reachable node has any more. */
export async function checkRollback(
  context: OrchestratorContext,
  request: Pick<ControlRequest<"Service.Update">, "target" | "rollback">,
  locate: (name: string) => () => DeliverySearch,
): Promise<ControlFailure | undefined> {
  const { clock } = context.platform;
  const deadline = clock.now() + SEARCH_TIMEOUT_MS;
  for (const name of listRestoredDeliveries(context, request)) {
    const poll = locate(name);
    while (poll().state === "searching" && clock.now() < deadline)
      await sleepUnlessAborted(clock, POLL_INTERVAL_MS);
    if (poll().state !== "missing") continue;
    const lost = parseDeliveredImage(name) === undefined ? "mounted files" : "built image";
    const message = `cannot roll back: no reachable node has the ${lost} of that version; check it out and run kvorum compose up --build`;
    return { code: "failed-precondition", message };
  }
  return undefined;
}

function listRestoredDeliveries(
  context: OrchestratorContext,
  { target, rollback }: Parameters<typeof checkRollback>[1],
): readonly string[] {
  const view = context.view();
  try {
    const row = findService(view, target);
    const revision = {
      at: context.platform.clock.wall(),
      listTasks: () => view.tasksOfService(row.id),
    };
    const restored = rollBackService(row, revision, rollback === "previous" ? undefined : rollback);
    return restored === undefined ? [] : listDeliveries(restored.spec.TaskTemplate);
  } catch (error) {
    if (error instanceof ControlError) return []; // The update itself reports it.
    throw error;
  }
}
