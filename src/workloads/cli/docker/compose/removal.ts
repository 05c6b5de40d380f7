// Waits for the nodes to carry out a removal that the leader has accepted.

import { sleepUnlessAborted } from "../../../../api/client/index.ts";
import type { DockerCommandContext } from "../../../../cli/docker/command.ts";
import type { EngineApiClient } from "../../../../cli/docker/engine-api.ts";
import { realClock } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import {
  type ApplyResult,
  type EngineTask,
  getVolumeDisplayName,
  getVolumeLocalName,
  type TaskRow,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import { isProjectObject } from "../../../api/compose/index.ts";
import { LocalDockerClient } from "./local-engine.ts";
import { describeOutage, formatOutageWarning } from "./stranded.ts";
import { POLL_INTERVAL_MS, pollNamespace } from "./wait.ts";
import { readClusterInventory } from "./workload-api.ts";

/** How long to wait for the nodes to remove one group of services, beyond their grace period. */
const REMOVAL_TIMEOUT_MS = 60_000;
/** How long to wait before naming the nodes that have not finished. */
const REMOVAL_NOTICE_MS = 15_000;
/** How long to wait for an engine's network, which a standalone container can keep in use. */
const NETWORK_TIMEOUT_MS = 15_000;
/** The number of task IDs in one request, which keeps its URL short. */
const TASKS_PER_REQUEST = 100;
export const ENDED_STATES: readonly string[] = ["complete", "shutdown", "failed", "rejected"];

/**
 * Waits until the tasks of removed services and the project's removed volumes are gone, or warns.
 * It warns instead of waiting for a node that is down, or for a task whose engine is down.
 */
export async function waitForRemoval(
  { api, terminal }: DockerCommandContext,
  project: string,
  tasks: readonly TaskRow[],
): Promise<void> {
  const graceMs = tasks.reduce((longest, task) => Math.max(longest, getGraceMs(task)), 0);
  const deadline = realClock.now() + graceMs + REMOVAL_TIMEOUT_MS;
  let noticeAt = realClock.now() + REMOVAL_NOTICE_MS;
  let stopping = tasks;
  for (;;) {
    const { volumes } = await pollNamespace(api, terminal, project);
    // An election must not end the removal, so the next poll repeats a read that fails.
    stopping = (await listExistingTasks(api, stopping).catch(crashOnBug)) ?? stopping;
    const nodes = (await readClusterInventory(api).catch(crashOnBug))?.nodes ?? [];
    const byId = new Map(nodes.map((node) => [node.id, node]));
    const isLost = (task: TaskRow): boolean =>
      nodes.length > 0 && describeOutage(task, byId.get(task.nodeId)) !== undefined;
    for (const task of stopping.filter(isLost))
      if (byId.has(task.nodeId)) terminal.error(formatOutageWarning(task, nodes));
    stopping = stopping.filter((task) => !isLost(task));
    const removing = volumes.filter(
      (row) => row.removing === true && isProjectObject(project, row),
    );
    const findDownNode = ({ binding, staleCopies = [] }: VolumeRow): VolumeNodeRef | undefined =>
      [binding ?? [], staleCopies].flat().find(({ nodeId }) => byId.get(nodeId)?.isDown);
    const busyNodeIds = [
      ...stopping.map(({ nodeId }) => nodeId),
      ...removing.filter((row) => !findDownNode(row)).map(({ binding }) => binding?.nodeId),
    ];
    if (busyNodeIds.length === 0) {
      for (const row of removing)
        terminal.error(
          `Warning: node ${findDownNode(row)?.hostname} is down, and will delete volume ${getVolumeDisplayName(row)} when it returns`,
        );
      return;
    }
    if (realClock.now() >= noticeAt) {
      noticeAt = Number.POSITIVE_INFINITY;
      for (const { id, hostname } of nodes)
        if (busyNodeIds.includes(id)) terminal.error(`Waiting for node ${hostname}`);
    }
    if (realClock.now() >= deadline) {
      terminal.error(
        "Warning: some nodes have not finished; the removal continues in the background",
      );
      for (const row of removing.filter((one) => !findDownNode(one)))
        terminal.error(describeBusyVolume(row));
      return;
    }
    await sleepUnlessAborted(POLL_INTERVAL_MS);
  }
}

function describeBusyVolume(row: VolumeRow): string {
  const command = `docker ps --all --filter volume=${getVolumeLocalName(row)}`;
  return `Volume ${getVolumeDisplayName(row)} stays while any container on ${row.binding?.hostname} uses it. To list them, run there: ${command}`;
}

function getGraceMs({ stopGraceMs, spec }: TaskRow): number {
  return stopGraceMs ?? (spec.ContainerSpec?.StopGracePeriod ?? 0) / 1e6;
}

/**
 * Returns those of `tasks` that the leader has not deleted, which it does once they have ended. They
 * are read by ID, because a namespace does not list the tasks of a removed service.
 */
async function listExistingTasks(
  api: EngineApiClient,
  tasks: readonly TaskRow[],
): Promise<readonly TaskRow[]> {
  const existing = new Set<string>();
  for (let start = 0; start < tasks.length; start += TASKS_PER_REQUEST) {
    const filters = { id: tasks.slice(start, start + TASKS_PER_REQUEST).map(({ id }) => id) };
    for (const task of await api.list("/tasks", { filters }))
      if (!hasStopped(task)) existing.add(task.ID);
  }
  return tasks.filter(({ id }) => existing.has(id));
}

/** Reports whether a task has ended but stays in the history, because its service only stopped. */
function hasStopped({ DesiredState, NodeID, Status }: EngineTask): boolean {
  return DesiredState === "shutdown" && (!NodeID || ENDED_STATES.includes(Status.State));
}

/**
 * Waits until this machine's engine, if any, has deleted the removed networks, or warns. Until then,
 * docker compose would try to use them and fail.
 */
export async function waitForLocalNetworks(
  call: DockerCommandContext,
  { objects }: ApplyResult,
): Promise<void> {
  using engine = new LocalDockerClient(call);
  const deadline = realClock.now() + NETWORK_TIMEOUT_MS;
  const removed = objects.filter(({ kind, action }) => kind === "network" && action === "remove");
  for (const { id, name } of removed)
    while (await engine.hasClusterNetwork(name, id).catch(crashOnBug)) {
      if (realClock.now() >= deadline) {
        call.terminal.error(`Warning: the network ${name} is still in use on this machine`);
        break;
      }
      await sleepUnlessAborted(POLL_INTERVAL_MS);
    }
}
