import { describeDialError, formatAddress, parseGoAddress } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { NETWORK_CHECK_TIMEOUT_MS } from "../limits.ts";
import { schedulePeriodicCheck } from "./schedule.ts";
import type { CheckDependencies, CheckJob, CheckResult, CheckRunner } from "./types.ts";

/** Starts a TCP check, which opens a connection and closes it immediately. */
export function startTcpCheck(job: CheckJob, dependencies: CheckDependencies): CheckRunner {
  return schedulePeriodicCheck(job, dependencies, {
    slots: dependencies.networkSlots,
    run: (signal) => connect(job, dependencies, signal),
  });
}

async function connect(
  { definition }: CheckJob,
  { network }: CheckDependencies,
  signal: AbortSignal,
): Promise<CheckResult> {
  const { tcp } = definition;
  const address = parseGoAddress(tcp);
  if (typeof address === "string") throw new KvorumError("unavailable", address);
  const timeoutMs = definition.timeoutMs > 0 ? definition.timeoutMs : NETWORK_CHECK_TIMEOUT_MS;
  try {
    const connection = await network.connect(
      formatAddress(address.host || "localhost", address.port),
      () => ({ onData: () => undefined, onClose: () => undefined }),
      timeoutMs,
      (cancel) => signal.addEventListener("abort", cancel, { once: true }),
    );
    connection.destroy();
  } catch (error) {
    throw new KvorumError("unavailable", describeDialError(error, tcp), { cause: error });
  }
  return { status: "passing", output: `TCP connect ${tcp}: Success` };
}
