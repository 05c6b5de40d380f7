import { deepEqual } from "../../lib/util/deep-equal.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  isTaskAwaitingHealth,
  isTaskReady,
  type NodeDescription,
  type NodeReport,
  type NodeRow,
  type TaskReport,
  type TaskRow,
  type TaskStatus,
} from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { MAX_REPORT_ATTEMPTS, MAX_TASK_STATUSES_PER_ENTRY } from "./limits.ts";
import {
  buildNodeStatus,
  getNodeStatusCode,
  getTaskStateRank,
  omitStoreMetadata,
  shouldTaskRun,
} from "./plan/index.ts";

/**
 * Maximum queued reports. Each node sends one at a time, so this is the node count plus headroom.
 */
const MAX_QUEUED_NODE_REPORTS = 16_384;

interface Outcome {
  /** `false` if the node is not in the cluster. */
  readonly known: boolean;
}

interface PendingReport {
  readonly report: NodeReport;
  readonly settle: (outcome: Outcome) => void;
  readonly fail: (error: unknown) => void;
  tries: number;
}

/**
 * Writes node and task status reports. Only one write is in flight; reports that arrive meanwhile
 * are batched into the next.
 */
export class StatusReportBatcher {
  readonly #context: OrchestratorContext;
  #waiting: PendingReport[] = [];
  #writing = false;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /**
   * Resolves when the report is written. Rejects with the write's error, or with
   * `too-many-requests`.
   */
  submit(report: NodeReport): Promise<Outcome> {
    if (this.#waiting.length >= MAX_QUEUED_NODE_REPORTS)
      return Promise.reject(
        new KvorumError("too-many-requests", "Too many concurrent status reports; try again later"),
      );
    return new Promise((settle, fail) => {
      this.#waiting.push({ report, settle, fail, tries: 0 });
      if (!this.#writing) void this.#write();
    });
  }

  async #write(): Promise<void> {
    this.#writing = true;
    while (this.#waiting.length > 0) {
      const batch = this.#nextBatch();
      try {
        await this.#writeBatch(batch);
      } catch (error) {
        for (const { fail } of batch) fail(error);
      }
    }
    this.#writing = false;
  }

  #nextBatch(): readonly PendingReport[] {
    let statuses = 0;
    const end = this.#waiting.findIndex(({ report }, at) => {
      statuses += report.statuses.length;
      return at > 0 && statuses > MAX_TASK_STATUSES_PER_ENTRY;
    });
    return this.#waiting.splice(0, end === -1 ? this.#waiting.length : end);
  }

  async #writeBatch(batch: readonly PendingReport[]): Promise<void> {
    const view = this.#context.view();
    const reports: TaskReport[] = [];
    const owners: PendingReport[] = [];
    const now = this.#context.platform.clock.wall();
    for (const waiting of batch) {
      for (const { taskId, status } of waiting.report.statuses) {
        const update = toTaskReport(view, waiting.report, taskId, status, now);
        if (update === undefined) continue;
        reports.push(update);
        owners.push(waiting);
      }
    }
    const [written, described] = await Promise.all([
      reports.length === 0 ? undefined : this.#context.report(reports),
      this.#writeDescriptions(view, batch),
    ]);
    const toRetry = new Set([
      ...(written?.conflicts ?? []).flatMap(({ at }) => owners[at] ?? []),
      ...described,
    ]);
    for (const waiting of batch) {
      if (!toRetry.has(waiting))
        waiting.settle({ known: view.nodes.get(waiting.report.nodeId) !== undefined });
      // Retrying is safe: statuses that were already written are skipped.
      else if (++waiting.tries < MAX_REPORT_ATTEMPTS) this.#waiting.push(waiting);
      else
        waiting.fail(
          new KvorumError(
            "unavailable",
            `Failed to write the report of node ${waiting.report.nodeId}: too many concurrent changes to its tasks`,
          ),
        );
    }
  }

  /** Writes the node descriptions in a batch, and returns the reports that hit a write conflict. */
  async #writeDescriptions(
    view: WorkloadStateView,
    batch: readonly PendingReport[],
  ): Promise<readonly PendingReport[]> {
    const described = batch.flatMap((waiting) => {
      const node = view.nodes.get(waiting.report.nodeId);
      if (node === undefined) return [];
      const description = mergeDescription(node.description, waiting.report.description);
      const {
        tunnelKey = node.tunnelKey,
        issuer = node.issuer,
        inventory = node.inventory,
        leaving = false,
        stopping = false,
      } = waiting.report;
      if (
        waiting.report.description === undefined &&
        tunnelKey === node.tunnelKey &&
        issuer === node.issuer &&
        deepEqual(inventory, node.inventory) &&
        !leaving &&
        !stopping
      )
        return [];
      const keys = {
        ...(tunnelKey === undefined ? {} : { tunnelKey }),
        ...(issuer === undefined ? {} : { issuer }),
        ...(inventory === undefined ? {} : { inventory }),
      };
      return [
        {
          waiting,
          node: {
            ...node,
            description,
            status: getStatusAfterReport({ ...node, description }, waiting.report),
            ...keys,
          },
        },
      ];
    });
    if (described.length === 0) return [];
    const changes = described.map(
      ({ node }) =>
        ({ table: "nodes", seen: node.modifyIndex, put: omitStoreMetadata(node) }) as const,
    );
    const { conflicts } = await this.#context.write(changes, { atomic: false });
    return conflicts.flatMap(({ at }) => described[at]?.waiting ?? []);
  }
}

/**
 * Merges a reported node description with the stored one. If a restarted agent has not reached its
 * engine yet, the stored labels, resources and platform are kept. Otherwise running tasks would be
 * evicted for violating their constraints.
 */
function mergeDescription(
  stored: NodeDescription | undefined,
  reported: NodeDescription | undefined,
): NodeDescription | undefined {
  if (stored === undefined || reported === undefined) return reported ?? stored;
  const isEngineUnknown =
    reported.EngineOutage !== undefined && reported.Engine.EngineVersion === "";
  if (!isEngineUnknown || stored.Engine.EngineVersion === "") return reported;
  return {
    ...reported,
    Platform: stored.Platform,
    Resources: stored.Resources,
    Engine: stored.Engine,
  };
}

/**
 * Returns a node's status after a report. A new node becomes ready in the same write that stores
 * its first description, so clients never see a node that has a description but an unknown state.
 */
function getStatusAfterReport(
  { description, status }: Pick<NodeRow, "description" | "status">,
  report: NodeReport,
): NodeRow["status"] {
  if (report.leaving === true) return buildNodeStatus("leaving", status.address);
  if (report.stopping === true && status.state === "ready")
    return buildNodeStatus("stopped", status.address);
  const isNew = status.state === "unknown" && getNodeStatusCode(status) !== "stopped";
  return isNew && description !== undefined
    ? { state: "ready", message: "", address: status.address }
    : status;
}

/**
 * Returns the status update to write, or `undefined` if the status is outdated or the task is on
 * another node.
 */
function toTaskReport(
  view: WorkloadStateView,
  { nodeId }: NodeReport,
  taskId: string,
  status: TaskStatus,
  now: number,
): TaskReport | undefined {
  const task = view.tasks.get(taskId);
  if (task === undefined || task.nodeId !== nodeId || !movesForward(task, status)) return undefined;
  // An agent shuts a task down only on request. If a restore has canceled the request, the task
  // may be running again, so its slot must not appear free.
  if (status.state === "shutdown" && shouldTaskRun(task)) return undefined;
  return {
    taskId,
    seen: task.modifyIndex,
    status: withReadinessTime(task, withStartTime(task, withLaunchTime(task, status)), now),
  };
}

/** Sets `readyChangedAt` from the leader's clock. It stays absent until the task is first ready. */
function withReadinessTime(task: TaskRow, status: TaskStatus, now: number): TaskStatus {
  if (status.ready === undefined && task.status.ready === undefined) return status;
  const { readyChangedAt: _reported, ...rest } = status;
  const isChanged = isTaskReady(task) !== isTaskReady({ ...task, status });
  const readyChangedAt = isChanged ? now : task.status.readyChangedAt;
  return readyChangedAt === undefined ? rest : { ...rest, readyChangedAt };
}

/**
 * Sets `startedAt`. The time starts again if a restore has given a plain task a new container. A
 * task that lists its containers has a start time for each of them.
 */
function withStartTime({ status: before }: TaskRow, status: TaskStatus): TaskStatus {
  const isRunning = status.state === "running";
  const isRecreated =
    isRunning && status.containers === undefined && status.containerId !== before.containerId;
  const startedAt = isRecreated
    ? status.at
    : (before.startedAt ?? (isRunning ? status.at : undefined));
  return startedAt === undefined ? status : { ...status, startedAt };
}

/** Sets `launchedAt`, which lasts as long as the container. */
function withLaunchTime({ status: before }: TaskRow, status: TaskStatus): TaskStatus {
  const known = status.containerId === before.containerId ? before.launchedAt : undefined;
  const launchedAt = known ?? (isTaskAwaitingHealth({ status }) ? status.at : undefined);
  return launchedAt === undefined ? status : { ...status, launchedAt };
}

function movesForward({ status: before }: TaskRow, after: TaskStatus): boolean {
  if (getTaskStateRank(after.state) !== getTaskStateRank(before.state))
    return getTaskStateRank(after.state) > getTaskStateRank(before.state);
  return (
    (["message", "error", "containerId", "pid", "exitCode", "ready"] as const).some(
      (field) => after[field] !== before[field],
    ) ||
    after.ports.length !== before.ports.length ||
    !deepEqual(after.containers, before.containers)
  );
}
