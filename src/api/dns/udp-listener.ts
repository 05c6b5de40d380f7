import type { DatagramHandlers, DatagramSocket, Network } from "../../lib/platform/index.ts";
import { PENDING_MAX } from "./limits.ts";
import type { DnsMetrics } from "./metrics.ts";
import type { Responder, Response } from "./responder.ts";

/** Starts a DNS listener on UDP. Drops new queries while too many are waiting for lookups. */
export async function listenDnsUdp(
  address: string,
  { network, responder, metrics: meters }: ListenerOptions,
): Promise<DatagramSocket> {
  let pending = 0;
  const handlers: DatagramHandlers = {
    onMessage: (bytes, from) => {
      if (pending >= PENDING_MAX) {
        meters.dropped.add(1);
        return;
      }
      const response = responder.respond(bytes, { transport: "udp", ip: from.host });
      if (!(response instanceof Promise)) {
        if (response !== undefined) socket.send(response, from);
        return;
      }
      pending += 1;
      const done = (late: Response): void => {
        pending -= 1;
        if (late !== undefined) socket.send(late, from);
      };
      response.then(done, () => done(undefined));
    },
    onSendFailed: () => meters.unsent.add(1),
  };
  const socket = await network.bindDatagrams(address, handlers, { answers: true });
  return socket;
}

export interface ListenerOptions {
  readonly network: Network;
  readonly responder: Responder;
  readonly metrics: DnsMetrics;
}
