import { createPrivateKey } from "../../lib/pki/index.ts";
import { InterruptibleSleeper, sleepUnlessAborted, TimeSlicer } from "../../lib/platform/index.ts";
import { Backoff } from "../../lib/util/async/backoff.ts";
import { getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import type { AcmeSettings } from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { IngressResolver } from "../routing/ingress-resolver.ts";
import type { RoutingTablePublisher } from "../routing/routing-publisher.ts";
import { CertificateAttempt } from "./attempt.ts";
import type { AcmeSessionOpener } from "./authority.ts";
import {
  CHALLENGE_ACK_TIMEOUT_MS,
  MAX_RETRY_DELAY_MS,
  MAX_WRITE_RETRY_MS,
  MIN_WRITE_RETRY_MS,
} from "./limits.ts";
import { type Candidate, CertificatePlanner } from "./plan.ts";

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
  #view: WorkloadStateView | undefined;
  /** The time at which to plan again, even if the hosts and their rows stay the same. */
  #dueAt = 0;

  constructor(context: OrchestratorContext, options: CertificateManagerOptions) {
    this.#context = context;
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { platform, logger } = this.#context;
    const wake = new InterruptibleSleeper(platform.clock);
    const retries = new Backoff(MIN_WRITE_RETRY_MS, MAX_WRITE_RETRY_MS);
    signal.addEventListener("abort", wake.call);
    while (!signal.aborted) {
      using _store = this.#context.onceChanged(wake.call, WATCHED_TABLES);
      try {
        await this.#reconcile(signal);
        retries.reset();
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        if (signal.aborted) return;
        logger.warn("Failed to store a certificate's state; retrying", {
          error: getErrorMessage(error),
        });
        await sleepUnlessAborted(platform.clock, retries.nextMs(), signal);
      }
      // A renewal can be further away than the longest delay of a timer.
      await wake.sleep(Math.min(this.#dueAt - platform.clock.wall(), MAX_RETRY_DELAY_MS));
    }
  }

  /** Writes the planned changes, or else makes one attempt. */
  async #reconcile(signal: AbortSignal): Promise<void> {
    const { clock } = this.#context.platform;
    const slices = new TimeSlicer(clock, { kind: "controller", name: "acme" });
    const [before, view] = [this.#view, this.#context.view()];
    const previousHosts = this.#resolver.hostsWithoutSecret;
    await slices.drive(this.#resolver.applyView(before, view));
    this.#view = view;
    const hosts = this.#resolver.hostsWithoutSecret;
    const isSame = hosts === previousHosts && before?.certificates.root === view.certificates.root;
    if (isSame && clock.wall() < this.#dueAt) return;
    const planner = new CertificatePlanner(this.#options.settings, clock.wall());
    const { changes, next, dueAt } = await slices.drive(planner.plan(view.certificates, hosts));
    if (signal.aborted) return;
    this.#dueAt = 0;
    if (changes.length > 0) await this.#context.write(changes, { atomic: false });
    else if (next !== undefined) await this.#attempt(next, view, signal);
    else this.#dueAt = dueAt;
  }

  async #attempt(next: Candidate, view: WorkloadStateView, signal: AbortSignal): Promise<void> {
    const { settings, nodes, openSession } = this.#options;
    const accountKey = this.#context.view().cluster?.acmeAccountKey;
    if (accountKey === undefined) return this.#createAccountKey();
    const modifyIndex = view.certificates.get(next.state.id)?.modifyIndex ?? 0;
    await new CertificateAttempt(next, modifyIndex, {
      context: this.#context,
      openSession: (deadline) => openSession(settings, accountKey, deadline),
      waitForNodes: () => nodes.waitForNodes(CHALLENGE_ACK_TIMEOUT_MS),
      signal,
    }).run();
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
