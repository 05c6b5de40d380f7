import type { RaftConfigurationServer } from "../../cluster/raft/index.ts";
import { type Counter, type Gauge, RecurringTask } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import {
  isVerified,
  type MethodRequest,
  type ReplicaCheck,
  SAFE_TO_REPEAT,
  type VerificationReport,
} from "../../model/index.ts";
import { propose, type ServerContext } from "../context.ts";
import { generateUuid } from "../uuid.ts";
import { judgeReplicas } from "./verdict.ts";

/** Keeps the cost of verifying a million keys far below 1% of a core. */
const VERIFICATION_INTERVAL_MS = 15 * 60_000;
/** A new leader starts sooner, so that frequent elections cannot prevent verification. */
const FIRST_VERIFICATION_DELAY_MS = 5 * 60_000;

/** Runs verifications on the leader, periodically and on request. */
export class VerificationCoordinator {
  /** The index of the last checkpoint that a client has asked for. */
  requestedIndex = 0;
  readonly #context: ServerContext;
  readonly #runs: Counter;
  readonly #mismatches: Counter;
  readonly #lastSuccess: Gauge;
  #running: Promise<unknown> = Promise.resolve();
  #waiting: Promise<VerificationReport> | undefined;

  constructor(context: ServerContext) {
    const { metrics } = context.platform;
    this.#context = context;
    this.#runs = metrics.counter("verify.runs", "Verifications that this server has led");
    this.#mismatches = metrics.counter(
      "verify.mismatches",
      "Verifications in which replicas differed",
    );
    this.#lastSuccess = metrics.gauge(
      "verify.last_success_seconds",
      "Unix time of the last verification under this leader that every server passed",
    );
  }

  start(term: Scope): void {
    const { platform, logger } = this.#context;
    const loop = new RecurringTask({
      clock: platform.clock,
      job: platform.jobs.add({
        name: "replica verification",
        timeoutMs: 2 * VERIFICATION_INTERVAL_MS,
      }),
      run: async () => {
        await this.verify();
      },
      pauseMs: () => VERIFICATION_INTERVAL_MS,
      failed: (error) => logger.warn("Failed to verify the replicas", { error }),
    });
    term.use(loop).next(FIRST_VERIFICATION_DELAY_MS);
  }

  /** Verifies for a client, which may then compare the continuous backup with the report. */
  async verifyOnRequest(): Promise<VerificationReport> {
    const report = await this.verify();
    this.requestedIndex = report.Index;
    return report;
  }

  /** Returns the report of a verification that starts after this call. Waiting callers share one. */
  verify(): Promise<VerificationReport> {
    if (this.#waiting !== undefined) return this.#waiting;
    const report = this.#running.then(() => {
      this.#waiting = undefined;
      return this.#run();
    });
    this.#waiting = report;
    this.#running = Promise.allSettled([report]);
    return report;
  }

  async #run(): Promise<VerificationReport> {
    const { platform, raft, verifier, logger, members } = this.#context;
    const id = generateUuid(platform.random);
    await propose(this.#context, "checkpoint", { id }, SAFE_TO_REPEAT);
    const { epoch = "", index = 0 } = verifier.checkpoint ?? {};
    const { configuration, appliedIndex: logIndex } = raft.status();
    raft.announceCommit(logIndex);
    const answers = await Promise.all(
      configuration.servers.map(async (server) => ({
        id: server.id,
        name: members.servers().find((member) => member.id === server.id)?.name ?? server.name,
        isVoter: server.suffrage === "voter",
        check: await this.#check(server, { id, logIndex }).catch((error: unknown) => {
          crashOnBug(error);
          return getErrorMessage(error);
        }),
      })),
    );
    const report = { Epoch: epoch, Index: index, ...judgeReplicas(answers) };
    this.#runs.add(1);
    if (isVerified(report)) this.#lastSuccess.set(Math.floor(platform.clock.wall() / 1_000));
    if (report.Servers.some(({ Result }) => Result === "mismatch")) this.#mismatches.add(1);
    for (const { Name, Result, Tables, Details } of report.Servers)
      if (Result !== "ok")
        logger.warn("Verification found a fault", {
          server: Name,
          result: Result,
          details: [...Tables, ...Details].join(", "),
        });
    await Promise.all(configuration.servers.map((server) => this.#sendVerdict(server, id, report)));
    return report;
  }

  async #check(
    server: RaftConfigurationServer,
    request: MethodRequest<"Status.CheckReplica">,
  ): Promise<ReplicaCheck> {
    const { settings, verifier, rpc } = this.#context;
    if (server.id === settings.id) return verifier.check(request);
    // This call has a short timeout, so an unreachable server does not hold up the report.
    await rpc.call(server, "Status.Server", {});
    return rpc.call(server, "Status.CheckReplica", request);
  }

  async #sendVerdict(
    server: RaftConfigurationServer,
    id: string,
    report: VerificationReport,
  ): Promise<void> {
    const { settings, verifier, rpc } = this.#context;
    const verdict = report.Servers.find(({ ID }) => ID === server.id);
    if (verdict === undefined || verdict.Result === "unknown") return;
    const request = { id, tables: verdict.Tables, hasMajority: report.HasMajority };
    if (server.id === settings.id) verifier.acceptVerdict(request);
    // The next verification repeats a verdict that does not arrive.
    else await rpc.call(server, "Status.ReplicaVerdict", request).catch(crashOnBug);
  }
}
