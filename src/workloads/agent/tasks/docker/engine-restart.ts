// An engine that shuts down sends each container its stop signal, and many servers then exit with
// status 0. This file tells such an exit from a completion or a crash.
import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import { parseJsonTime } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { getTaskView, type TaskRow } from "../../../../model/workload/index.ts";
import { isTransient } from "../errors.ts";
import type { TaskExit } from "../interfaces.ts";
import type { EngineMonitor } from "./monitor.ts";

interface EngineProbeOptions {
  readonly engine: Pick<DockerClient, "clone">;
  readonly monitor: Pick<EngineMonitor, "info">;
  readonly signal: AbortSignal;
}

/**
 * Reports whether a container stopped with its engine, and so did not crash. Rejects with a
 * transient error if the task's replacement depends on an answer that the engine cannot give yet.
 */
export async function wasStoppedByEngine(
  task: TaskRow,
  { info, finishedAt }: { readonly info: TaskExit["info"]; readonly finishedAt: number },
  options: EngineProbeOptions,
): Promise<boolean> {
  if (info.exitCode === 0 && endsForGoodOnSuccess(task))
    return hasEngineRestartedSince(finishedAt, options);
  const { restart } = getTaskView(task.spec);
  const isAffected =
    restart.kind === "in-place" ? restart.condition === "always" : info.exitCode !== 0;
  if (!isAffected || info.outOfMemory) return false;
  // The answer does not decide the restart. Waiting for the engine would delay the exit's report.
  return hasEngineRestartedSince(finishedAt, options).catch((error: unknown) => {
    if (options.signal.aborted || !isTransient(error)) throw error;
    return true;
  });
}

/** Reports whether a task is a replica that would not be replaced after an exit with status 0. */
function endsForGoodOnSuccess({ spec, jobIteration }: TaskRow): boolean {
  const { kind, replacement } = getTaskView(spec).restart;
  return (
    kind === "new-task" && replacement.condition === "on-failure" && jobIteration === undefined
  );
}

/**
 * Reports whether the engine has started since a container exited at `finishedAt`, in Unix
 * milliseconds. Rejects with a transient error while the engine is shutting down.
 */
async function hasEngineRestartedSince(
  finishedAt: number,
  options: EngineProbeOptions,
): Promise<boolean> {
  const { engine, monitor, signal } = options;
  // With live restore, the engine leaves containers running, so they exit by themselves.
  if (monitor.info?.info["LiveRestoreEnabled"] === true || monitor.info?.isPodman) return false;
  // An engine that shuts down refuses new connections, but may still answer on open ones.
  using client = engine.clone();
  try {
    // The API does not report the engine's start time, but each start recreates this network.
    const bridge = await client.inspect("/networks/bridge", signal);
    return parseJsonTime(String(bridge["Created"])) > finishedAt;
  } catch (error) {
    crashOnBug(error);
    if (signal.aborted || isTransient(error)) throw error;
    return false;
  }
}
