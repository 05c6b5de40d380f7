import { createPrivateKey, X509Certificate } from "node:crypto";
import { createCsr, getValidityPeriod } from "../../../lib/pki/index.ts";
import { Deadline, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { Backoff, getBackoffMs } from "../../../lib/util/async/backoff.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { type Explanation, explain } from "../../../model/index.ts";
import {
  type AcmeOrder,
  type IssuedCertificate,
  withCertificateProblem,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import { AcmeError, type AcmeSession, getRequestedDelayMs } from "./authority.ts";
import {
  ATTEMPT_TIMEOUT_MS,
  MAX_POLL_INTERVAL_MS,
  MAX_PROBLEM_LENGTH,
  MAX_RETRY_DELAY_MS,
  MIN_POLL_INTERVAL_MS,
  MIN_RETRY_DELAY_MS,
  ORDER_WINDOW_MS,
  SHORT_LIFETIME_MS,
  SHORTENED_RETRY_DELAY_MS,
} from "./limits.ts";
import { type Candidate, type HostState, isResumable } from "./plan.ts";

const REFUSAL_CODES = ["rejectedIdentifier", "unsupportedIdentifier"];
const VALIDATION_CODES = ["connection", "dns", "incorrectResponse", "unauthorized"];
/** Failures that leave an order usable. */
const TRANSIENT_CODES = ["rateLimited", "serverInternal"];

export interface AttemptOptions {
  readonly context: OrchestratorContext;
  readonly session: AcmeSession;
  /** Resolves when the nodes have the stored challenges. */
  readonly waitForNodes: () => Promise<void>;
  /** Aborts when this server's leadership ends. */
  readonly signal: AbortSignal;
}

/**
 * One attempt to obtain a host's certificate. Each step is stored before the CA learns of it, so
 * that a new leader keeps the backoff and resumes the same order.
 */
export class CertificateAttempt {
  readonly #options: AttemptOptions;
  readonly #tenant: string;
  #state: HostState;
  #modifyIndex: number;

  constructor({ state, tenant }: Candidate, modifyIndex: number, options: AttemptOptions) {
    this.#options = options;
    this.#tenant = tenant;
    this.#state = state;
    this.#modifyIndex = modifyIndex;
  }

  /** Stores the certificate or the failure. Rejects with a `KvorumError` if the store fails. */
  async run(): Promise<void> {
    const { context, signal } = this.#options;
    using deadline = new Deadline(context.platform.clock, ATTEMPT_TIMEOUT_MS, signal);
    try {
      await this.#succeed(await this.#obtain(deadline.signal));
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof KvorumError) throw error;
      await this.#fail(error);
    }
  }

  get #now(): number {
    return Math.round(this.#options.context.platform.clock.wall());
  }

  /** Charges the order, and counts it as a failure until it has succeeded. Call it before `run`. */
  async begin(): Promise<void> {
    if (isResumable(this.#state)) return;
    const { failures, attempts } = this.#state;
    const now = this.#now;
    const recent = attempts.filter(({ at }) => at + ORDER_WINDOW_MS > now);
    return this.#save({
      ...this.#state,
      isAttempting: true,
      failures: failures + 1,
      retryAt: now + getRetryDelayMs(this.#state, now),
      attempts: [...recent, { at: now, tenant: this.#tenant }],
    });
  }

  async #obtain(signal: AbortSignal): Promise<IssuedCertificate> {
    const { context, session, waitForNodes } = this.#options;
    const { id: host, firstIssue, issued } = this.#state;
    // Without `firstIssue`, the certificate is from another CA.
    const replaced = firstIssue && issued?.certificate;
    let order =
      this.#state.order ??
      (await this.#saveOrder({ url: await session.createOrder(host, replaced) }));
    const { url } = order;
    const polls = new Backoff(MIN_POLL_INTERVAL_MS, MAX_POLL_INTERVAL_MS);
    // Some CAs show the error of a validation only while they still repeat it.
    let lastError: AcmeError | undefined;
    while (!signal.aborted) {
      const progress = await session.getProgress(url);
      if (progress.status === "valid") return toIssued(host, progress.certificate, order.key);
      lastError = progress.error ?? lastError;
      if (progress.status === "invalid") {
        const { order: _, ...withoutOrder } = this.#state;
        this.#state = withoutOrder;
        throw lastError ?? new AcmeError("", "invalid order");
      }
      if (progress.status === "ready") {
        lastError = undefined;
        const { request, key } = await createCsr([host]);
        order = await this.#saveOrder({ url, key });
        await session.finalize(url, request);
        polls.reset();
      } else if (progress.challenge !== undefined) {
        const { token, keyAuthorization } = progress.challenge;
        if (order.challenge?.token !== token)
          order = await this.#saveOrder({ url, challenge: { token, keyAuthorization } });
        await waitForNodes();
        await session.requestValidation(progress.challenge);
      }
      const delayMs = Math.max(polls.nextMs(), progress.retryAfterMs ?? 0);
      await sleepUnlessAborted(context.platform.clock, delayMs, signal);
    }
    throw lastError ?? new Error("the CA did not finish in time");
  }

  async #succeed(issued: IssuedCertificate): Promise<void> {
    const { order: _, ...state } = this.#state;
    const now = this.#now;
    // With a wrong clock, each new certificate is due at once. Keep the backoff in that case.
    const outcome =
      issued.renewAt > now
        ? withCertificateProblem({ ...state, failures: 0, retryAt: 0 }, undefined)
        : withCertificateProblem(state, explain("acme-due", { name: state.id }));
    const firstIssue = state.firstIssue ?? { at: now, tenant: this.#tenant };
    await this.#save({ ...outcome, isAttempting: false, issued, firstIssue });
    this.#options.context.logger.info("Obtained a certificate", { host: state.id });
  }

  async #fail(error: unknown): Promise<void> {
    const { order, ...state } = this.#state;
    const reported = error instanceof AcmeError ? error : undefined;
    const code = reported?.code ?? "";
    const isRefused = REFUSAL_CODES.includes(code);
    const keepsOrder = reported === undefined || TRANSIENT_CODES.includes(code);
    const text = getErrorMessage(error).slice(0, MAX_PROBLEM_LENGTH);
    const failed = withCertificateProblem(state, explainFailure(code, state.id, text));
    const retryAt = Math.max(state.retryAt, this.#now + getRequestedDelayMs(error));
    await this.#save({
      ...failed,
      ...(keepsOrder && order && { order }),
      isAttempting: false,
      retryAt,
      isRefused,
    });
    this.#options.context.logger.warn("Failed to obtain a certificate", {
      host: state.id,
      error: failed.problem,
    });
  }

  async #saveOrder(order: AcmeOrder): Promise<AcmeOrder> {
    await this.#save({ ...this.#state, order });
    return order;
  }

  async #save(put: HostState): Promise<void> {
    const { context } = this.#options;
    const change = { table: "certificates", seen: this.#modifyIndex, put } as const;
    const { index, conflicts } = await context.write([change], { atomic: true });
    if (conflicts.length > 0)
      throw new KvorumError("unavailable", `The certificate of ${put.id} changed concurrently`);
    this.#state = put;
    this.#modifyIndex = index;
  }
}

/** Checks a chain from the CA. Throws an `AcmeError` if it does not fit the host and the key. */
function toIssued(host: string, certificate: string, key = ""): IssuedCertificate {
  const leaf = new X509Certificate(certificate);
  if (key === "" || !leaf.checkPrivateKey(createPrivateKey(key)) || !leaf.checkHost(host))
    throw new AcmeError("", "the CA returned a certificate for another name or key");
  const { from, to } = getValidityPeriod(leaf);
  const fraction = to - from < SHORT_LIFETIME_MS ? 1 / 2 : 2 / 3;
  const renewAt = Math.round(from + (to - from) * fraction);
  return { certificate, key, renewAt, expiresAt: to };
}

function explainFailure(code: string, name: string, text: string): Explanation {
  if (REFUSAL_CODES.includes(code)) return explain("acme-refused", { name, text });
  const sentence = VALIDATION_CODES.includes(code) ? "acme-validation" : "acme-failed";
  return explain(sentence, { name, text });
}

/** Returns the backoff of a host, but at most a quarter of the time to or since its expiry. */
function getRetryDelayMs({ failures, issued }: HostState, now: number): number {
  const backoffMs = getBackoffMs(failures, MIN_RETRY_DELAY_MS, MAX_RETRY_DELAY_MS);
  if (issued === undefined) return backoffMs;
  const quarterMs = Math.round(Math.abs(issued.expiresAt - now) / 4);
  return Math.min(backoffMs, Math.max(quarterMs, SHORTENED_RETRY_DELAY_MS));
}
