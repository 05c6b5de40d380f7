import {
  type Clock,
  formatAddress,
  type HostPort,
  type Network,
  waitAtMost,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { getErrorMessage } from "../../../../lib/util/errors.ts";

const PROBE_TIMEOUT_MS = 2_000;
/** Docker's userland proxy accepts a connection, and closes it if the container refuses. */
const EARLY_CLOSE_MS = 100;

/** Returns why a port does not accept a connection, or `undefined` if it does. Sends no data. */
export async function probeConnection(
  { clock, network }: { readonly clock: Clock; readonly network: Pick<Network, "connect"> },
  { host, port }: HostPort,
): Promise<string | undefined> {
  const address = formatAddress(host, port);
  let settle: (error: string | undefined) => void;
  const reaction = new Promise<string | undefined>((resolve) => (settle = resolve));
  const handlers = {
    onData: () => settle(undefined),
    onClose: () => settle(`${address} closes new connections`),
  };
  try {
    const connection = await network.connect(address, () => handlers, PROBE_TIMEOUT_MS);
    const error = await waitAtMost(clock, EARLY_CLOSE_MS, reaction);
    connection.destroy();
    return error;
  } catch (error) {
    crashOnBug(error);
    return getErrorMessage(error);
  }
}
