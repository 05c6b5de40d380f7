import { setMaxListeners } from "node:events";
import { createPrivateKey } from "../../../lib/pki/index.ts";
import {
  InterruptibleSleeper,
  sleepUnlessAborted,
  TimeSlicer,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { Backoff } from "../../../lib/util/async/backoff.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import type { AcmeSettings } from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { IngressResolver } from "../routing/ingress-resolver.ts";
import type { RoutingTablePublisher } from "../routing/routing-publisher.ts";
import { CertificateAttempt } from "./attempt.ts";
import { type AcmeSession, type AcmeSessionOpener, getRequestedDelayMs } from "./authority.ts";
import {
  CHALLENGE_ACK_TIMEOUT_MS,
  MAX_OUTAGE_DELAY_MS,
  MAX_PROBLEM_LENGTH,
  MAX_RETRY_DELAY_MS,
  MAX_WRITE_RETRY_MS,
  MIN_OUTAGE_DELAY_MS,
  MIN_WRITE_RETRY_MS,
} from "./limits.ts";
import { type Candidate, CertificatePlanner, type Outage } from "./plan.ts";
import { followRenewalInfo } from "./renewal-info.ts";

const WATCHED_TABLES = ["routes", "services", "secrets", "certificates"] as const;

export interface CertificateManagerOptions {
  readonly settings: AcmeSettings;
  readonly nodes: Pick<RoutingTablePublisher, "waitForNodes">;
  readonly openSession: AcmeSessionOpener;
}

/** Obtains and renews the certificates of route hosts while this server is the leader. */
export class CertificateManager {
  readonly #context: OrchestratorContext;
  readonly #options: CertificateManagerOptions;
  readonly #resolver = new IngressResolver();
  readonly #wake: InterruptibleSleeper;
  readonly #writeRetries = new Backoff(MIN_WRITE_RETRY_MS, MAX_WRITE_RETRY_MS);
  readonly #outageRetries = new Backoff(MIN_OUTAGE_DELAY_MS, MAX_OUTAGE_DELAY_MS);
  /** The attempts in progress, by host. */
  readonly #running = new Map<string, Promise<void>>();
  #outage: Outage | undefined;
  #view: WorkloadStateView | undefined;
  /** The time at which to plan again, even if the hosts and their rows stay the same. */
  #dueAt = 0;

  constructor(context: OrchestratorContext, options: CertificateManagerOptions) {
    this.#context = context;
    this.#options = options;
    this.#wake = new InterruptibleSleeper(context.platform.clock);
  }

  async run(signal: AbortSignal): Promise<void> {
    setMaxListeners(0, signal);
    await Promise.all([
      this.#manage(signal),
      followRenewalInfo(this.#context, this.#options, signal),
    ]);
  }

  async #manage(signal: AbortSignal): Promise<void> {
    const { clock } = this.#context.platform;
    const job = this.#context.platform.jobs.add({ name: "route certificates", signal });
    while (!signal.aborted) {
      using _store = this.#context.onceChanged(this.#wake.call, WATCHED_TABLES);
      await job
        .run(() => this.#reconcile(signal))
        .catch((error: unknown) => this.#backOff(error, signal));
      // A renewal can be further away than the longest delay of a timer.
      await this.#wake.sleep(Math.min(this.#dueAt - clock.wall(), MAX_RETRY_DELAY_MS), signal);
    }
    await Promise.all(this.#running.values());
  }

  /** Waits after the store has refused a write. Rethrows any other error. */
  async #backOff(error: unknown, signal: AbortSignal): Promise<void> {
    if (!(error instanceof KvorumError)) throw error;
    if (signal.aborted) return;
    const { platform, logger } = this.#context;
    logger.warn("Failed to store a certificate's state; retrying", { error: error.message });
    await sleepUnlessAborted(platform.clock, this.#writeRetries.nextMs(), signal);
  }

  /** Writes the planned changes, or else starts one attempt. */
  async #reconcile(signal: AbortSignal): Promise<void> {
    const { clock } = this.#context.platform;
    const slices = new TimeSlicer(clock, { kind: "controller", name: "acme" });
    const [before, view] = [this.#view, this.#context.view()];
    const running = new Set(this.#running.keys());
    const previousHosts = this.#resolver.hostsWithoutSecret;
    await slices.drive(this.#resolver.applyView(before, view));
    this.#view = view;
    const hosts = this.#resolver.hostsWithoutSecret;
    const isSame = hosts === previousHosts && before?.certificates.root === view.certificates.root;
    if (isSame && clock.wall() < this.#dueAt) return;
    const planner = new CertificatePlanner(this.#options.settings, clock.wall(), this.#outage);
    const steps = planner.plan(view.certificates, hosts, running);
    const { changes, next, dueAt } = await slices.drive(steps);
    if (signal.aborted) return;
    this.#dueAt = 0;
    if (changes.length > 0) await this.#context.write(changes, { atomic: false });
    else if (next !== undefined) await this.#attempt(next, view, signal);
    // If an attempt has ended meanwhile, the plan is already out of date.
    else if (running.size === this.#running.size) this.#dueAt = dueAt;
    if (this.#running.size === 0) this.#writeRetries.reset();
  }

  async #attempt(next: Candidate, view: WorkloadStateView, signal: AbortSignal): Promise<void> {
    const accountKey = this.#context.view().cluster?.acmeAccountKey;
    if (accountKey === undefined) return this.#createAccountKey();
    const session = await this.#openSession(accountKey, signal);
    if (session === undefined) return;
    const host = next.state.id;
    const attempt = new CertificateAttempt(next, view.certificates.get(host)?.modifyIndex ?? 0, {
      context: this.#context,
      session,
      waitForNodes: () => this.#options.nodes.waitForNodes(CHALLENGE_ACK_TIMEOUT_MS),
      signal,
    });
    await attempt.begin();
    const running = attempt
      .run()
      .catch((error: unknown) => this.#backOff(error, signal))
      .finally(() => {
        this.#running.delete(host);
        this.#dueAt = 0;
        this.#wake.call();
      });
    this.#running.set(host, running);
  }

  /** Returns a session, or records an outage. No host is charged for that. */
  async #openSession(accountKey: string, signal: AbortSignal): Promise<AcmeSession | undefined> {
    const { platform, logger } = this.#context;
    try {
      const session = await this.#options.openSession(this.#options.settings, accountKey, signal);
      this.#outageRetries.reset();
      return session;
    } catch (error) {
      crashOnBug(error);
      const text = getErrorMessage(error).slice(0, MAX_PROBLEM_LENGTH);
      const delayMs = Math.max(this.#outageRetries.nextMs(), getRequestedDelayMs(error));
      this.#outage = { text, retryAt: platform.clock.wall() + delayMs };
      if (!signal.aborted) logger.warn("Failed to connect to the ACME server", { error: text });
      return undefined;
    }
  }

  async #createAccountKey(): Promise<void> {
    const acmeAccountKey = await createPrivateKey();
    const { cluster } = this.#context.view();
    if (cluster === undefined) throw new KvorumError("unavailable", "The leader is not ready yet");
    const put = { ...cluster, acmeAccountKey };
    await this.#context.write([{ table: "clusters", seen: cluster.modifyIndex, put }], {
      atomic: true,
    });
  }
}
