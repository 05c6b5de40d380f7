import { TimeSlicer } from "../../lib/platform/index.ts";
import { formatDurationMs } from "../../lib/util/duration.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import type {
  DeliveryResult,
  MethodRequest,
  NotificationRows,
  NotificationStatus,
  ReceiverRow,
  ReceiverStatus,
  SilenceRow,
  SilenceStatus,
  TableChange,
  WriteOrigin,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import type { NotificationOptions } from "../interfaces.ts";
import { listClusterProblems } from "../overview/overview.ts";
import type { OrchestratorService } from "../workloads/orchestrator-service.ts";
import { notifyAsLeader } from "./leader.ts";
import { MAX_RECEIVERS, MAX_SILENCES } from "./limits.ts";
import { reportQuorumLoss } from "./quorum.ts";
import { MessageSender } from "./sender.ts";
import { hasSilenceTarget } from "./silence-targets.ts";
import { isSilenceActive } from "./silences.ts";
import { recordFailure, writeRows } from "./store.ts";
import { validateReceiver, validateSilence } from "./validate.ts";

/** Runs the notification loops, and handles the methods in `NOTIFICATION_METHODS`. */
export class Notifier {
  readonly #context: ServerContext;
  readonly #orchestrator: OrchestratorService | undefined;
  readonly #directory: string;
  readonly #sender: MessageSender;

  constructor(
    context: ServerContext,
    orchestrator: OrchestratorService | undefined,
    { web, directory }: NotificationOptions,
  ) {
    this.#context = context;
    this.#orchestrator = orchestrator;
    this.#directory = directory;
    this.#sender = new MessageSender(web, context.settings.datacenter, context.platform.clock);
  }

  /** Sends the cluster's problems and heartbeats until the leadership term ends. */
  lead(signal: AbortSignal): Promise<void> {
    const deps = { orchestrator: this.#orchestrator, sender: this.#sender };
    return notifyAsLeader(this.#context, deps, signal);
  }

  /** Reports each loss of the quorum until the server stops. */
  watchQuorum(signal: AbortSignal): Promise<void> {
    const deps = { directory: this.#directory, sender: this.#sender };
    return reportQuorumLoss(this.#context, deps, signal);
  }

  async list(): Promise<NotificationStatus> {
    const { raft, state, platform } = this.#context;
    await raft.readBarrier();
    return {
      Receivers: state.notifications.listReceivers().map((row) => this.#describeReceiver(row)),
      Silences: state.notifications
        .listSilences()
        .filter((row) => isSilenceActive(row, platform.clock.wall()))
        .map(describeSilence),
    };
  }

  async setReceiver(
    origin: WriteOrigin,
    { name, spec }: MethodRequest<"Notify.SetReceiver">,
  ): Promise<void> {
    validateReceiver(name, spec);
    const { notifications } = this.#context.state;
    await this.#context.raft.readBarrier();
    const others = notifications.listReceivers().filter(({ id }) => id !== name);
    if (others.length >= MAX_RECEIVERS)
      throw new BadRequestError(`A cluster can have ${MAX_RECEIVERS} receivers. Remove one first`);
    // A corrected receiver keeps its notices, so that it gets what it has missed and no repeats.
    const keepsNotices = notifications.findReceiver(name)?.spec.type === spec.type;
    const change = { table: "receivers", seen: undefined, put: { id: name, spec } } as const;
    const deletions = keepsNotices ? [] : this.#buildNoticeDeletions(name);
    await writeRows(this.#context, [change, ...deletions], origin);
  }

  async deleteReceiver(
    origin: WriteOrigin,
    { name }: MethodRequest<"Notify.DeleteReceiver">,
  ): Promise<void> {
    await this.#requireReceiver(name);
    const change = { table: "receivers", seen: undefined, delete: name } as const;
    await writeRows(this.#context, [change, ...this.#buildNoticeDeletions(name)], origin);
  }

  async test({ name }: MethodRequest<"Notify.Test">): Promise<DeliveryResult> {
    const { settings, platform } = this.#context;
    const receiver = await this.#requireReceiver(name);
    const problem = {
      id: `receiver/${name}/test`,
      code: "test",
      severity: "warning",
      since: Math.round(platform.clock.wall()),
      subject: name,
      headline: `${name}: Test message`,
      details: [`Server ${settings.nodeName} sent this message on request. Nothing is wrong.`],
      path: "overview",
    } as const;
    const notices = [{ phase: "starting", problem }] as const;
    const { signal } = new AbortController();
    const { Delivered, Response, isPartial } = await this.#sender.send(
      receiver.spec,
      notices,
      signal,
    );
    if (Delivered) await recordFailure(this.#context, receiver, isPartial ? Response : undefined);
    return { Delivered, Response };
  }

  /** Stores a silence, and deletes the expired ones. */
  async setSilence(
    origin: WriteOrigin,
    request: MethodRequest<"Notify.SetSilence">,
  ): Promise<SilenceStatus> {
    validateSilence(request);
    const { match: id, durationMs, comment } = request;
    const { raft, state, platform } = this.#context;
    await raft.readBarrier();
    const problems = await listClusterProblems(this.#context, this.#orchestrator);
    const hasTarget = await new TimeSlicer(platform.clock).drive(
      hasSilenceTarget(id, state, problems),
    );
    const now = Math.round(platform.clock.wall());
    const others = state.notifications.listSilences().filter((row) => row.id !== id);
    const expired = others.filter((row) => !isSilenceActive(row, now));
    if (others.length - expired.length >= MAX_SILENCES)
      throw new BadRequestError(`A cluster can have ${MAX_SILENCES} silences. End one first`);
    const put = { id, durationMs, comment };
    const deletions = expired.map(
      (row) => ({ table: "silences", seen: row.modifyIndex, delete: row.id }) as const,
    );
    const change = { table: "silences", seen: undefined, put } as const;
    const status: SilenceStatus = {
      ...describeSilence({ ...put, updatedAt: now }),
      ...(!hasTarget && { Unmatched: true }),
    };
    await writeRows(this.#context, [...deletions, change], origin, status);
    return status;
  }

  async deleteSilence(
    origin: WriteOrigin,
    { match }: MethodRequest<"Notify.DeleteSilence">,
  ): Promise<void> {
    const { raft, state } = this.#context;
    await raft.readBarrier();
    if (!state.notifications.listSilences().some(({ id }) => id === match))
      throw new KvorumError(
        "not-found",
        `No silence for ${JSON.stringify(match)}. Run "kvorum notify silences" to list them`,
      );
    const change = { table: "silences", seen: undefined, delete: match } as const;
    await writeRows(this.#context, [change], origin);
  }

  async #requireReceiver(name: string): Promise<ReceiverRow> {
    await this.#context.raft.readBarrier();
    const receiver = this.#context.state.notifications.findReceiver(name);
    if (receiver !== undefined) return receiver;
    throw new KvorumError(
      "not-found",
      `No receiver is named ${JSON.stringify(name)}. Run "kvorum notify ls" to list them`,
    );
  }

  #buildNoticeDeletions(receiver: string): readonly TableChange<NotificationRows>[] {
    return this.#context.state.notifications
      .listNotices(receiver)
      .map(({ id }) => ({ table: "notices", seen: undefined, delete: id }));
  }

  #describeReceiver({ id, spec, failure }: ReceiverRow): ReceiverStatus {
    const { protocol, host } = new URL(spec.url);
    const notices = this.#context.state.notifications.listNotices(id);
    return {
      Name: id,
      Type: spec.type,
      Origin: `${protocol}//${host}`,
      From: spec.from ?? "",
      To: spec.to ?? [],
      Delay: formatDurationMs(spec.delayMs),
      Severity: spec.severity,
      UIURL: spec.uiUrl,
      ...(spec.includesLogs && { IncludeLogs: true }),
      Pending: notices.filter(({ phase }) => phase !== "open").length,
      Error: failure?.error ?? "",
    };
  }
}

function describeSilence(
  row: Pick<SilenceRow, "id" | "updatedAt" | "durationMs" | "comment">,
): SilenceStatus {
  return { Match: row.id, Until: row.updatedAt + row.durationMs, Comment: row.comment };
}
