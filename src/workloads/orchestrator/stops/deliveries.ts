import { sleepUnlessAborted } from "../../../lib/platform/index.ts";
import {
  ControlError,
  type ControlFailure,
  type ControlRequest,
  type DeliverySearch,
  listDeliveries,
  parseDeliveredImage,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import { findService } from "../control/references.ts";
import { rollBackService } from "../plan/index.ts";

const POLL_INTERVAL_MS = 100;
/** Timeout for asking the nodes for an image. The request proceeds if it expires. */
const SEARCH_TIMEOUT_MS = 4_000;

export type CheckedRequest = Partial<
  Pick<ControlRequest<"Service.Update">, "target" | "rollback"> &
    ControlRequest<"Service.SetRunState">
>;

/** Returns the refusal of a rollback or restart whose built image or files no reachable node has. */
export async function checkDeliveries(
  context: OrchestratorContext,
  request: CheckedRequest,
  locate: (name: string) => () => DeliverySearch,
): Promise<ControlFailure | undefined> {
  const { clock } = context.platform;
  const deadline = clock.now() + SEARCH_TIMEOUT_MS;
  for (const name of new Set(listNeededDeliveries(context, request))) {
    const poll = locate(name);
    while (poll().state === "searching" && clock.now() < deadline)
      await sleepUnlessAborted(clock, POLL_INTERVAL_MS);
    if (poll().state !== "missing") continue;
    const lost = parseDeliveredImage(name) === undefined ? "mounted files" : "built image";
    const action = request.rollback === undefined ? "restart" : "roll back";
    const message = `cannot ${action}: no reachable node has the ${lost} of that version; check it out and run kvorum compose up --build`;
    return { code: "failed-precondition", message };
  }
  return undefined;
}

function listNeededDeliveries(
  context: OrchestratorContext,
  { target = "", rollback, change }: CheckedRequest,
): readonly string[] {
  const view = context.view();
  try {
    if (change?.action === "restart" || change?.beginsRestart)
      return change.serviceIds
        .flatMap((id) => view.tasksOfService(findService(view, id).id))
        .filter((task) => task.desiredState === "running" && task.status.state === "running")
        .flatMap(({ spec }) => listDeliveries(spec));
    if (rollback === undefined) return [];
    const row = findService(view, target);
    const revision = {
      at: context.platform.clock.wall(),
      listTasks: () => view.tasksOfService(row.id),
      findNode: (id: string) => view.nodes.get(id),
    };
    const restored = rollBackService(row, revision, rollback === "previous" ? undefined : rollback);
    return restored === undefined ? [] : listDeliveries(restored.spec.TaskTemplate);
  } catch (error) {
    if (error instanceof ControlError) return []; // The handler reports it.
    throw error;
  }
}
