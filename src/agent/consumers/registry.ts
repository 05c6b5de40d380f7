import { type Logger, type Platform, RecurringTask } from "../../lib/platform/index.ts";
import { asPromise } from "../../lib/util/async/maybe-async.ts";
import { CONSUMER_HEARTBEAT_MS, type ConsumerReport } from "../../lib/util/consumers.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { BadRequestError, CancelledError, KvorumError } from "../../lib/util/errors.ts";
import {
  type ConsumerTurn,
  LOST_CONSUMER_RETENTION_MS,
  MAX_CONSUMERS_PER_AGENT,
  type RpcBackend,
} from "../../model/index.ts";

/** A consumer has lost contact once it has missed two heartbeats. */
const CONSUMER_SILENCE_MS = 2.5 * CONSUMER_HEARTBEAT_MS;
/** How long a consumer that has ended with a failure stays listed, which covers its next start. */
const ENDED_RETENTION_MS = 120_000;
/** Collects the reports of consumers that change together. */
const REPORT_DELAY_MS = 20;
const RETRY_DELAY_MS = 1_000;
const REFUSED_RETRY_DELAY_MS = 30_000;
/** A restore or a rotation can leave the agent without a valid token for a while. */
const DENIAL_GRACE_MS = 60_000;

export interface ConsumerRegistryOptions {
  readonly nodeName: string;
  /** Supplies the agent's own token. */
  readonly backend: Pick<RpcBackend, "call">;
  readonly platform: Pick<Platform, "clock" | "random" | "jobs">;
  readonly logger: Logger;
}

interface LocalConsumer {
  report: ConsumerReport;
  sequence: number;
  isSilent: boolean;
  /** When its first and its last report arrived. */
  readonly startedAt: number;
  readonly reportedAt: number;
  /** Marks it as silent, and later removes it. */
  timer: Disposable | undefined;
  /** Ends its wait for a turn. */
  wake: (() => void) | undefined;
}

/** Holds the reports of an agent's consumers, passes them to the leader, and returns its turns. */
export class ConsumerRegistry implements Disposable {
  readonly #options: ConsumerRegistryOptions;
  readonly #consumers = new Map<string, LocalConsumer>();
  /** Runs only while there are consumers, or while the leader may still list some. */
  #task: RecurringTask | undefined;
  #run: string | undefined;
  #sequence = 0;
  #turns: readonly ConsumerTurn[] = [];
  #cancelPoll: (() => void) | undefined;
  #pauseMs = 0;
  #isReportDue = false;
  /** Whether the leader would give out no turns, however long a consumer waited. */
  #isRefused = false;
  #deniedSince: number | undefined;
  #isDisposed = false;

  constructor(options: ConsumerRegistryOptions) {
    this.#options = options;
  }

  find(id: string): ConsumerReport | undefined {
    return this.#consumers.get(id)?.report;
  }

  /** Records a report, unless a later one has overtaken it. Throws `BadRequestError` at the limit. */
  update(id: string, sequence: number, report: ConsumerReport): void {
    const known = this.#consumers.get(id);
    if (this.#isDisposed || sequence < (known?.sequence ?? 0)) return;
    if (known === undefined) this.#makeRoomFor(report);
    const isUrgent = known === undefined || known.isSilent || isUrgentChange(known.report, report);
    known?.timer?.[Symbol.dispose]();
    known?.wake?.();
    const { clock } = this.#options.platform;
    const times = { startedAt: known?.startedAt ?? clock.now(), reportedAt: clock.now() };
    if (report.HasEnded) this.#removeEnded(report);
    const timer = report.HasEnded
      ? clock.after(ENDED_RETENTION_MS, () => this.remove(id))
      : clock.after(CONSUMER_SILENCE_MS, () => this.#lose(id));
    this.#consumers.set(id, {
      report,
      sequence,
      isSilent: false,
      ...times,
      timer,
      wake: undefined,
    });
    if (isUrgent) this.#reportSoon();
  }

  /** Forgets a consumer that has ended on purpose. */
  remove(id: string): void {
    const consumer = this.#consumers.get(id);
    if (consumer === undefined) return;
    this.#consumers.delete(id);
    consumer.timer?.[Symbol.dispose]();
    consumer.wake?.();
    this.#reportSoon();
  }

  /** Reports whether a consumer may restart its program now. */
  hasTurn(id: string): boolean {
    const rollout = this.find(id)?.Rollout;
    if (rollout === undefined) return false;
    if (this.#isRefused) return rollout.WantsTurn;
    return this.#turns.some((turn) => turn.id === id && turn.request === rollout.Request);
  }

  /** Resolves when a consumer has a turn, has sent another report, or has a heartbeat due. */
  waitForTurn(id: string): Promise<void> {
    const consumer = this.#consumers.get(id);
    if (consumer === undefined || this.hasTurn(id)) return Promise.resolve();
    consumer.wake?.();
    return new Promise((resolve) => {
      const wake = (): void => {
        timeout[Symbol.dispose]();
        consumer.wake = undefined;
        resolve();
      };
      const timeout = this.#options.platform.clock.after(CONSUMER_HEARTBEAT_MS, wake);
      consumer.wake = wake;
    });
  }

  [Symbol.dispose](): void {
    for (const { timer, wake } of this.#consumers.values()) {
      timer?.[Symbol.dispose]();
      wake?.();
    }
    this.#isDisposed = true;
    this.#task?.[Symbol.dispose]();
    this.#cancelPoll?.();
  }

  /** Removes the silent consumer that a new one replaces, or any silent one at the limit. */
  #makeRoomFor({ Kind, Name }: ConsumerReport): void {
    const silent = [...this.#consumers].filter(([, { isSilent }]) => isSilent);
    const isFull = this.#consumers.size >= MAX_CONSUMERS_PER_AGENT;
    const predecessor = silent.find(
      ([, { report }]) => report.Kind === Kind && report.Name === Name,
    );
    const [id] = predecessor ?? (isFull ? silent[0] : undefined) ?? [];
    if (id !== undefined) this.remove(id);
    else if (isFull)
      throw new BadRequestError(`An agent can have at most ${MAX_CONSUMERS_PER_AGENT} consumers`);
  }

  /** Removes a program's earlier final reports, so that a crash loop cannot fill the list. */
  #removeEnded({ Kind, Name }: ConsumerReport): void {
    for (const [id, { report }] of this.#consumers)
      if (report.HasEnded && report.Kind === Kind && report.Name === Name) this.remove(id);
  }

  #lose(id: string): void {
    const consumer = this.#consumers.get(id);
    if (consumer === undefined) return;
    const { Kind, Name } = consumer.report;
    const isSuccessor = ({ report, startedAt }: LocalConsumer): boolean =>
      startedAt > consumer.reportedAt && report.Kind === Kind && report.Name === Name;
    consumer.isSilent = true;
    this.#turns = this.#turns.filter((turn) => turn.id !== id);
    const { clock } = this.#options.platform;
    consumer.timer = clock.after(LOST_CONSUMER_RETENTION_MS, () => this.remove(id));
    // A supervisor may have restarted a killed consumer before it was missed.
    if ([...this.#consumers.values()].some(isSuccessor)) this.remove(id);
    this.#reportSoon();
  }

  #reportSoon(): void {
    if (this.#isDisposed) return;
    const { platform, logger } = this.#options;
    this.#task ??= new RecurringTask({
      clock: platform.clock,
      job: platform.jobs.add({ name: "consumer reports", isBlocking: true }),
      run: () => this.#report(),
      pauseMs: () => this.#pauseMs,
      failed: (error) => logger.warn("Failed to report the consumers", { error }),
    });
    // `next` restarts its timer, so calling it for every change would postpone the report.
    if (!this.#isReportDue) this.#task.next(REPORT_DELAY_MS);
    this.#isReportDue = true;
    this.#cancelPoll?.();
  }

  async #report(): Promise<void> {
    const { nodeName: node, backend, platform } = this.#options;
    this.#isReportDue = false;
    this.#run ??= String(platform.random.int(2 ** 32));
    const consumers = [...this.#consumers].map(([id, { report, isSilent }]) => {
      return { id, report, isSilent };
    });
    const order = { run: this.#run, sequence: ++this.#sequence };
    const options = { datacenter: "", token: "" };
    const request = { node, ...order, consumers, turns: this.#turns, options };
    try {
      this.#turns = await new Promise<readonly ConsumerTurn[]>((resolve, reject) => {
        let cancelCall: (() => void) | undefined;
        // A call on the leader itself cannot be canceled, but the next report ends it.
        this.#cancelPoll = () => {
          reject(new CancelledError());
          cancelCall?.();
        };
        const onCancel = (cancel: () => void): void => {
          cancelCall = cancel;
        };
        asPromise(() => backend.call("Consumers.Report", request, onCancel)).then(resolve, reject);
      });
      this.#isRefused = false;
      this.#deniedSince = undefined;
      this.#pauseMs = REPORT_DELAY_MS;
    } catch (error) {
      if (error instanceof CancelledError) return;
      const code = error instanceof KvorumError ? error.code : undefined;
      const now = platform.clock.now();
      this.#deniedSince = code === "permission-denied" ? (this.#deniedSince ?? now) : undefined;
      const isDenied = now - (this.#deniedSince ?? now) >= DENIAL_GRACE_MS;
      this.#isRefused = code === "not-found" || code === "too-large" || isDenied;
      this.#turns = [];
      const delayMs = this.#isRefused ? REFUSED_RETRY_DELAY_MS : RETRY_DELAY_MS;
      this.#pauseMs = delayMs + platform.random.int(delayMs);
      // A leader of the previous release lacks the method, which is no fault.
      if (code !== "not-found") throw error;
    } finally {
      this.#cancelPoll = undefined;
      for (const [id, { wake }] of this.#consumers) if (this.hasTurn(id)) wake?.();
    }
    if (consumers.length > 0 || this.#isReportDue) return;
    this.#task?.[Symbol.dispose]();
    this.#task = undefined;
  }
}

/**
 * Reports whether the leader needs a change at once. It asks for new versions when it needs them,
 * so that a busy service does not cost it a report from each of its consumers.
 */
function isUrgentChange(before: ConsumerReport, after: ConsumerReport): boolean {
  const omitVersions = (report: ConsumerReport): unknown =>
    report.Rollout === undefined && report.Problem === undefined
      ? { ...report, Inputs: report.Inputs.map(({ Kind, Name }) => [Kind, Name]) }
      : report;
  return !deepEqual(omitVersions(before), omitVersions(after));
}
