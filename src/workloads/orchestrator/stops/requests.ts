// Checks the requests that stop working tasks before their successors exist: restarts and renames.
import { waitForAbort } from "../../../lib/util/async/abort.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { RPC_TIMEOUT_MS } from "../../../model/index.ts";
import {
  type ApplyRequest,
  ControlError,
  type ControlFailure,
  type DeliverySearch,
  getServiceView,
  hasLocalData,
  parseDeliveredImage,
  type RunStateChange,
  type ServiceRow,
  type ServiceSpec,
  type StreamRequest,
  type TaskRow,
  type TaskStream,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { createPreconditionError } from "../control/errors.ts";
import { findByName, findService } from "../control/references.ts";
import {
  compilePlacement,
  explainUnsafeStop,
  hasAgent,
  isWorking,
  RelocationChecker,
} from "../plan/index.ts";
import { type CheckedRequest, checkDeliveries } from "./deliveries.ts";
import { listAwaitedSuccessors, listSuccessors } from "./renames.ts";
import { toArrivingTask } from "./successors.ts";

/** How long a request waits for image pulls. The pulls continue, so the client can retry. */
const PREFETCH_TIMEOUT_MS = RPC_TIMEOUT_MS / 2;
/** Leaves most of the leader's streams to users. */
const MAX_CONCURRENT_PREFETCHES = 64;

interface StopContext extends OrchestratorContext {
  readonly locate: (name: string) => () => DeliverySearch;
  openStream(request: StreamRequest): Promise<Pick<TaskStream, "close">>;
}

export interface StoppingRequest extends CheckedRequest {
  readonly apply?: ApplyRequest;
}

/** Returns the refusal of a request that would stop a working task whose successor cannot work. */
export async function checkStop(
  context: StopContext,
  request: StoppingRequest,
): Promise<ControlFailure | undefined> {
  const missing = await checkDeliveries(context, request, context.locate);
  if (missing !== undefined) return missing;
  const { change, apply } = request;
  const view = context.view();
  try {
    if (change?.action === "restart" || change?.beginsRestart)
      await prefetchAll(context, checkRestart(view, change));
    else if (apply?.owner !== undefined && apply.dryRun !== true)
      await prefetchAll(context, checkRenames(view, apply));
    return undefined;
  } catch (error) {
    if (error instanceof ControlError) return error.failure;
    throw error;
  }
}

/** Returns the tasks whose nodes must prepare. Throws `ControlError` if one could not return. */
function checkRestart(view: WorkloadStateView, { serviceIds }: RunStateChange): readonly TaskRow[] {
  const tasks = serviceIds.flatMap((id) => listIncumbents(view, findService(view, id)));
  const placements = new RelocationChecker(view, tasks);
  for (const task of tasks) {
    const isPinned = task.slot === 0 || hasLocalData(findService(view, task.serviceId), task);
    const obstacle = placements.tryPlace([task], task.nodeId, { isPinned });
    if (obstacle === undefined) continue;
    if (isPinned || !placements.tryPlaceAnywhere(task))
      throw createRefusal(`${view.nodes.get(task.nodeId)?.agentName} ${obstacle}`);
  }
  return tasks;
}

/** Returns the tasks that a rename stops at once, with the images of their successors. */
function checkRenames(view: WorkloadStateView, request: ApplyRequest): readonly TaskRow[] {
  const { remove = [], services = [] } = request;
  const created = services.filter(({ Name }) => view.idOf("services", Name) === undefined);
  return remove.flatMap(({ kind, name }) => {
    const row = kind === "service" ? findByName(view, kind, name) : undefined;
    const successors = row === undefined ? [] : listSuccessors(row.spec, created);
    if (row === undefined || successors.length === 0) return [];
    const tasks = listIncumbents(view, row);
    if (listAwaitedSuccessors(view, row, services).length > 0) return [];
    return successors.flatMap((spec) => tasks.flatMap((task) => withImageOf(view, task, spec)));
  });
}

/** Returns a service's working tasks. Throws `ControlError` if their successors might not work. */
function listIncumbents(view: WorkloadStateView, service: ServiceRow): readonly TaskRow[] {
  const tasks = view.tasksOfService(service.id).filter(isWorking);
  const reason = explainUnsafeStop(view, service, tasks);
  if (reason !== undefined) throw createRefusal(reason.Text);
  return tasks.filter((task) => hasAgent(view, task));
}

/** Returns a task with a successor's image, if its node may have to pull that. */
function withImageOf(view: WorkloadStateView, task: TaskRow, spec: ServiceSpec): TaskRow[] {
  const { main, placement } = getServiceView(spec).task;
  const node = view.nodes.get(task.nodeId);
  // The client has just published a built image, which nodes receive only for an assigned task.
  const isBuilt = parseDeliveredImage(main.Image ?? "") !== undefined;
  if (isBuilt || node === undefined || !compilePlacement(placement)(node)) return [];
  const ContainerSpec = { ...main, Labels: {}, Mounts: [], PullSecrets: [] };
  return [{ ...task, serviceName: spec.Name, spec: { ForceUpdate: 0, ContainerSpec } }];
}

async function prefetchAll(context: StopContext, tasks: readonly TaskRow[]): Promise<void> {
  if (tasks.length === 0) return;
  const getKey = (task: TaskRow): string => `${task.nodeId} ${task.serviceName} ${task.specIndex}`;
  const remaining = [...new Map(tasks.map((task) => [getKey(task), task])).values()];
  const timeout = new AbortController();
  using _timer = context.platform.clock.after(PREFETCH_TIMEOUT_MS, () => timeout.abort());
  while (remaining.length > 0) {
    const batch = remaining.splice(0, MAX_CONCURRENT_PREFETCHES);
    const done = Promise.all(batch.map((task) => prefetch(context, task)));
    await Promise.race([done, waitForAbort(timeout.signal)]);
    if (timeout.signal.aborted)
      throw new ControlError(
        "preparing",
        "nothing was stopped, because a node has not confirmed its images yet",
      );
  }
}

async function prefetch(context: StopContext, task: TaskRow): Promise<void> {
  const view = context.view();
  const node = view.nodes.get(task.nodeId);
  const action = { kind: "prefetch", arriving: toArrivingTask(view, task) } as const;
  try {
    const stream = await context.openStream({ taskId: task.id, action });
    await stream.close();
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw createRefusal(`${node?.agentName} cannot prepare ${task.serviceName}: ${error.message}`);
  }
}

function createRefusal(reason: string): ControlError {
  return createPreconditionError(`nothing was stopped, because ${reason}`);
}
