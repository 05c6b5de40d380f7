import type { DatagramHandlers, DatagramSocket, Network } from "../../lib/platform/index.ts";
import { MAX_PENDING_QUERIES } from "./limits.ts";
import type { DnsMetrics } from "./metrics.ts";
import type { DnsResponder, DnsResponseMessage } from "./responder.ts";

/** Starts a DNS listener on UDP. Drops new queries while too many are waiting for lookups. */
export async function listenDnsUdp(
  address: string,
  { network, responder, metrics }: DnsListenerOptions,
): Promise<DatagramSocket> {
  let pending = 0;
  const handlers: DatagramHandlers = {
    onMessage: (bytes, from) => {
      if (pending >= MAX_PENDING_QUERIES) {
        metrics.dropped.add(1);
        return;
      }
      const response = responder.respond(bytes, { transport: "udp", ip: from.host });
      if (!(response instanceof Promise)) {
        if (response !== undefined) socket.send(response, from);
        return;
      }
      pending += 1;
      const done = (late: DnsResponseMessage): void => {
        pending -= 1;
        if (late !== undefined) socket.send(late, from);
      };
      response.then(done, () => done(undefined));
    },
    onSendFailed: () => metrics.unsent.add(1),
  };
  const socket = await network.bindDatagrams(address, handlers, { repliesOnly: true });
  return socket;
}

export interface DnsListenerOptions {
  readonly network: Network;
  readonly responder: Pick<DnsResponder, "respond">;
  readonly metrics: DnsMetrics;
}
