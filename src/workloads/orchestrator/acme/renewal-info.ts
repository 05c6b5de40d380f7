import { InterruptibleSleeper, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type { AcmeSettings, CertificateRow } from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import {
  AcmeError,
  type AcmeSession,
  type AcmeSessionOpener,
  getRequestedDelayMs,
} from "./authority.ts";
import {
  MAX_RETRY_DELAY_MS,
  MIN_RENEWAL_INFO_INTERVAL_MS,
  MIN_SUGGESTED_RENEWAL_AGE_MS,
  RENEWAL_INFO_INTERVAL_MS,
  RENEWAL_INFO_RETRY_MS,
} from "./limits.ts";

interface RenewalInfoOptions {
  readonly settings: AcmeSettings;
  readonly openSession: AcmeSessionOpener;
}

/**
 * Keeps each certificate's renewal in the window that the CA suggests (ARI, RFC 9773). Asks as soon
 * as a certificate is issued, and again after each response's `Retry-After`.
 */
export async function followRenewalInfo(
  context: OrchestratorContext,
  options: RenewalInfoOptions,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = context.platform;
  const wake = new InterruptibleSleeper(clock);
  /** The time of the next request, by certificate. */
  let schedule = new Map<string, number>();
  while (!signal.aborted && options.settings.email !== "") {
    using _store = context.onceChanged(wake.call, ["certificates"]);
    schedule = await pollDueCertificates(context, options, schedule, signal);
    let delayMs = MAX_RETRY_DELAY_MS;
    for (const dueAt of schedule.values()) delayMs = Math.min(delayMs, dueAt - clock.now());
    await wake.sleep(delayMs, signal);
  }
}

/**
 * Asks about the certificates that are new or due, and returns the next schedule. Pauses after a
 * failure that affects all of them.
 */
async function pollDueCertificates(
  context: OrchestratorContext,
  { settings, openSession }: RenewalInfoOptions,
  schedule: ReadonlyMap<string, number>,
  signal: AbortSignal,
): Promise<Map<string, number>> {
  const { clock } = context.platform;
  const { certificates, cluster } = context.view();
  const next = new Map<string, number>();
  let session: AcmeSession | undefined;
  for (const [host, row] of certificates.entries()) {
    if (!row.isManaged || !row.issued || row.directory !== settings.directory) continue;
    const { certificate } = row.issued;
    const dueAt = schedule.get(certificate) ?? clock.now();
    next.set(certificate, dueAt);
    if (dueAt > clock.now()) continue;
    try {
      session ??= await openSession(settings, cluster?.acmeAccountKey ?? "", signal);
      const requestedMs = (await moveRenewal(context, session, row)) || RENEWAL_INFO_INTERVAL_MS;
      const delayMs = Math.max(MIN_RENEWAL_INFO_INTERVAL_MS, requestedMs);
      next.set(certificate, clock.now() + Math.min(delayMs, MAX_RETRY_DELAY_MS));
    } catch (error) {
      crashOnBug(error);
      if (signal.aborted) break;
      context.logger.warn("Failed to read renewal information", {
        host,
        error: getErrorMessage(error),
      });
      const affectsOneHost = session && error instanceof AcmeError && error.retryAfterMs === 0;
      if (!affectsOneHost) {
        const pauseMs = Math.max(RENEWAL_INFO_RETRY_MS, getRequestedDelayMs(error));
        await sleepUnlessAborted(clock, Math.min(pauseMs, MAX_RETRY_DELAY_MS), signal);
        break;
      }
      next.set(certificate, clock.now() + RENEWAL_INFO_INTERVAL_MS);
    }
  }
  return next;
}

/** Moves a renewal that is not due yet to a random time in its window. Returns `Retry-After`. */
async function moveRenewal(
  context: OrchestratorContext,
  session: AcmeSession,
  row: CertificateRow,
): Promise<number> {
  const { clock, random } = context.platform;
  const { issued, modifyIndex } = row;
  if (issued === undefined || issued.renewAt <= clock.wall()) return 0;
  const window = await session.getRenewalWindow(issued.certificate);
  if (window === undefined) return 0;
  const { start, end, retryAfterMs } = window;
  const isValid = start < end && end <= issued.expiresAt;
  if (isValid && (issued.renewAt < start || issued.renewAt > end)) {
    const suggested = Math.round(start + ((end - start) * random.int(1000)) / 1000);
    const earliest = (row.attempts.at(-1)?.at ?? 0) + MIN_SUGGESTED_RENEWAL_AGE_MS;
    const renewAt = Math.max(suggested, Math.min(earliest, issued.renewAt));
    if (renewAt === issued.renewAt) return retryAfterMs;
    const put = { ...row, issued: { ...issued, renewAt } };
    await context.write([{ table: "certificates", seen: modifyIndex, put }], { atomic: true });
  }
  return retryAfterMs;
}
