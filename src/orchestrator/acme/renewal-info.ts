import { sleepUnlessAborted } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import type { AcmeSettings, CertificateRow } from "../../model/workload/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import {
  AcmeError,
  type AcmeSession,
  type AcmeSessionOpener,
  getRequestedDelayMs,
} from "./authority.ts";
import { MAX_RETRY_DELAY_MS, RENEWAL_INFO_INTERVAL_MS, RENEWAL_INFO_RETRY_MS } from "./limits.ts";

/** Keeps each certificate's renewal in the window that the CA suggests (ARI, RFC 9773). */
export async function followRenewalInfo(
  context: OrchestratorContext,
  {
    settings,
    openSession,
  }: { readonly settings: AcmeSettings; readonly openSession: AcmeSessionOpener },
  signal: AbortSignal,
): Promise<void> {
  const { clock } = context.platform;
  while (!signal.aborted && settings.email !== "") {
    const { certificates, cluster } = context.view();
    let session: AcmeSession | undefined;
    let delayMs = RENEWAL_INFO_INTERVAL_MS;
    for (const [host, row] of certificates.entries()) {
      if (!row.isManaged || !row.issued || row.directory !== settings.directory) continue;
      try {
        session ??= await openSession(settings, cluster?.acmeAccountKey ?? "", signal);
        delayMs = Math.max(delayMs, await moveRenewal(context, session, row));
      } catch (error) {
        crashOnBug(error);
        if (signal.aborted) return;
        context.logger.warn("Failed to read renewal information", {
          host,
          error: getErrorMessage(error),
        });
        const affectsOneHost = session && error instanceof AcmeError && error.retryAfterMs === 0;
        if (affectsOneHost) continue;
        delayMs = Math.max(RENEWAL_INFO_RETRY_MS, getRequestedDelayMs(error));
        break;
      }
    }
    await sleepUnlessAborted(clock, Math.min(delayMs, MAX_RETRY_DELAY_MS), signal);
  }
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
    const renewAt = Math.round(start + ((end - start) * random.int(1000)) / 1000);
    const put = { ...row, issued: { ...issued, renewAt } };
    await context.write([{ table: "certificates", seen: modifyIndex, put }], { atomic: true });
  }
  return retryAfterMs;
}
