import { KvorumError } from "../lib/util/errors.ts";
import type { NodeDescription, NodeReport, NodeRow, TaskReport, TaskRow, TaskStatus } from "../model/index.ts";
import type { OrchestratorContext } from "../server/index.ts";
import type { SwarmView } from "../server/state/index.ts";
import { maxReportedStatuses, maxReportTries, maxWaitingReports } from "./limits.ts";
import { buildStatus, rank, statusCodeOf, withoutTimes } from "./plan/index.ts";

interface Outcome {
  /** `false`: the cluster has no such node (any more). */
  readonly known: boolean;
}

interface Waiting {
  readonly report: NodeReport;
  readonly settle: (outcome: Outcome) => void;
  readonly fail: (error: unknown) => void;
  tries: number;
}

/** Writes what nodes tell of themselves and their tasks: one write at a time, and what comes in meanwhile goes into the next one together. */
export class Reports {
  readonly #context: OrchestratorContext;
  #waiting: Waiting[] = [];
  #writing = false;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /** Resolves when it is written. Rejects as writing does, and with `too-many-requests`. */
  take(report: NodeReport): Promise<Outcome> {
    if (this.#waiting.length >= maxWaitingReports) return Promise.reject(new KvorumError("too-many-requests", "Too many nodes report at a time"));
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

  #nextBatch(): readonly Waiting[] {
    let statuses = 0;
    const end = this.#waiting.findIndex(({ report }, at) => {
      statuses += report.statuses.length;
      return at > 0 && statuses > maxReportedStatuses;
    });
    return this.#waiting.splice(0, end === -1 ? this.#waiting.length : end);
  }

  async #writeBatch(batch: readonly Waiting[]): Promise<void> {
    const view = this.#context.view();
    const reports: TaskReport[] = [];
    const owners: Waiting[] = [];
    for (const waiting of batch) {
      for (const { taskId, status } of waiting.report.statuses) {
        const news = newsOf(view, waiting.report.nodeId, taskId, status);
        if (news === undefined) continue;
        reports.push(news);
        owners.push(waiting);
      }
    }
    const [written, described] = await Promise.all([reports.length === 0 ? undefined : this.#context.report(reports), this.#describe(view, batch)]);
    const again = new Set([...(written?.conflicts ?? []).flatMap(({ at }) => owners[at] ?? []), ...described]);
    for (const waiting of batch) {
      if (!again.has(waiting)) waiting.settle({ known: view.nodes.get(waiting.report.nodeId) !== undefined });
      // What was written already is not written again: it no longer moves forward.
      else if (++waiting.tries < maxReportTries) this.#waiting.push(waiting);
      else waiting.fail(new KvorumError("unavailable", `Cannot write the report of node ${waiting.report.nodeId}: its tasks keep changing`));
    }
  }

  /** Writes what nodes say of themselves. Gives those whose row has changed meanwhile. */
  async #describe(view: SwarmView, batch: readonly Waiting[]): Promise<readonly Waiting[]> {
    const described = batch.flatMap((waiting) => {
      const node = view.nodes.get(waiting.report.nodeId);
      if (node === undefined) return [];
      const description = mergeDescription(node.description, waiting.report.description);
      const { tunnelKey = node.tunnelKey, issuer = node.issuer, leaving = false, stopping = false } = waiting.report;
      if (waiting.report.description === undefined && tunnelKey === node.tunnelKey && issuer === node.issuer && !leaving && !stopping) return [];
      const keys = { ...(tunnelKey === undefined ? {} : { tunnelKey }), ...(issuer === undefined ? {} : { issuer }) };
      return [{ waiting, node: { ...node, description, status: statusOf({ ...node, description }, waiting.report), ...keys } }];
    });
    if (described.length === 0) return [];
    const changes = described.map(({ node }) => ({ table: "nodes", seen: node.modifyIndex, put: withoutTimes(node) }) as const);
    const { conflicts } = await this.#context.write(changes, { whole: false });
    return conflicts.flatMap(({ at }) => described[at]?.waiting ?? []);
  }
}

/**
 * Retains the last known labels, resources and platform of an engine that a restarted agent has
 * not reached yet. Without them, running tasks would be evicted for violating their constraints.
 */
function mergeDescription(stored: NodeDescription | undefined, reported: NodeDescription | undefined): NodeDescription | undefined {
  if (stored === undefined || reported === undefined) return reported ?? stored;
  const isEngineUnknown = reported.EngineOutage !== undefined && reported.Engine.EngineVersion === "";
  if (!isEngineUnknown || stored.Engine.EngineVersion === "") return reported;
  return { ...reported, Platform: stored.Platform, Resources: stored.Resources, Engine: stored.Engine };
}

/** A node that tells what it is can take tasks at once: so nobody who reads its name finds its state unknown. */
function statusOf({ description, status }: Pick<NodeRow, "description" | "status">, report: NodeReport): NodeRow["status"] {
  if (report.leaving === true) return buildStatus("leaving", status.address);
  if (report.stopping === true && status.state === "ready") return buildStatus("stopped", status.address);
  const isNew = status.state === "unknown" && statusCodeOf(status) !== "stopped";
  return isNew && description !== undefined ? { state: "ready", message: "", address: status.address } : status;
}

/** The observed state of a task never goes back, and only the node it is on can tell it. */
function newsOf(view: SwarmView, nodeId: string, taskId: string, status: TaskStatus): TaskReport | undefined {
  const task = view.tasks.get(taskId);
  if (task === undefined || task.nodeId !== nodeId || !movesForward(task, status)) return undefined;
  return { taskId, seen: task.modifyIndex, status: withStart(task, status) };
}

function withStart({ status: before }: TaskRow, status: TaskStatus): TaskStatus {
  const startedAt = before.startedAt ?? (status.state === "running" ? status.at : undefined);
  return startedAt === undefined ? status : { ...status, startedAt };
}

function movesForward({ status: before }: TaskRow, after: TaskStatus): boolean {
  if (rank(after.state) !== rank(before.state)) return rank(after.state) > rank(before.state);
  return (
    (["message", "error", "containerId", "pid", "exitCode"] as const).some((field) => after[field] !== before[field]) ||
    after.ports.length !== before.ports.length
  );
}
