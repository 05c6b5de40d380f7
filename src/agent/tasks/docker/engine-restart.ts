// An engine that shuts down sends each container its stop signal, and many servers then exit with
// status 0. This file tells such an exit from a completion.
import { DockerClient } from "../../../lib/docker-client/index.ts";
import { type Clock, parseJsonTime } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getTaskView, type TaskRow } from "../../../model/workload/index.ts";
import { isTransient } from "../errors.ts";
import type { EngineMonitor } from "./monitor.ts";

export const ENGINE_STOPPED_REASON = "the Docker Engine stopped";

/** Reports whether a task is a replica that would not be replaced after an exit with status 0. */
export function endsForGoodOnSuccess({ spec, jobIteration }: TaskRow): boolean {
  const { kind, replacement } = getTaskView(spec).restart;
  return (
    kind === "new-task" && replacement.condition === "on-failure" && jobIteration === undefined
  );
}

/**
 * Reports whether the engine has started since a container exited at `finishedAt`, in Unix
 * milliseconds. Rejects with a transient error while the engine is shutting down.
 */
export async function hasEngineRestartedSince(
  finishedAt: number,
  options: {
    readonly engine: Pick<DockerClient, "address">;
    readonly monitor: Pick<EngineMonitor, "info">;
    readonly clock: Clock;
    readonly signal: AbortSignal;
  },
): Promise<boolean> {
  const { engine, monitor, clock, signal } = options;
  // With live restore, the engine leaves containers running, so they exit by themselves.
  if (monitor.info?.info["LiveRestoreEnabled"] === true || monitor.info?.isPodman) return false;
  // An engine that shuts down refuses new connections, but may still answer on open ones.
  using client = new DockerClient(engine.address, clock);
  try {
    // The API does not report the engine's start time, but each start recreates this network.
    const bridge = await client.object({ method: "GET", path: "/networks/bridge", signal });
    return parseJsonTime(String(bridge["Created"])) > finishedAt;
  } catch (error) {
    crashOnBug(error);
    if (signal.aborted || isTransient(error)) throw error;
    return false;
  }
}
