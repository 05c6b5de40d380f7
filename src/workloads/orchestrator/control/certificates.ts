import { type ControlRequest, readCertificateProblem } from "../../../model/workload/index.ts";
import { createNotFoundError, createPreconditionError } from "./errors.ts";
import type { Transaction } from "./transaction.ts";

/** Makes a host due for an ACME order, unless one is in progress. The rate limits still apply. */
export function renewCertificate(
  tx: Transaction,
  { host }: ControlRequest<"Certificate.Renew">,
): void {
  const row = tx.view.certificates.get(host.toLowerCase().replace(/\.$/, ""));
  const problem = row && readCertificateProblem(row);
  if (!row?.isManaged || problem?.Code === "acme-not-renewed") {
    if (problem !== undefined) throw createPreconditionError(problem.Text);
    throw createNotFoundError(`No route gets a certificate for ${JSON.stringify(host)} from ACME`);
  }
  const { order, issued, ...state } = row;
  if (state.isAttempting && order !== undefined) return;
  const due = issued && { issued: { ...issued, renewAt: Math.floor(tx.now) } };
  // A full store must not keep a leaked key in use.
  tx.isForClient = false;
  tx.put("certificates", { ...state, ...due, retryAt: 0, isRefused: false });
}
