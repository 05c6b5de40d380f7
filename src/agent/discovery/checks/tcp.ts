import { describeDialError, formatAddress, parseGoAddress } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { NETWORK_CHECK_TIMEOUT_MS } from "../limits.ts";
import type { CheckProbe } from "./types.ts";

/** Runs a TCP check, which opens a connection and closes it immediately. */
export const runTcpCheck: CheckProbe = async ({ definition }, { network }, signal) => {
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
};
