import type { ServerStats } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";

/** Delayed acknowledgements alone can raise the kernel's estimate to 200 ms. */
const UNUSUAL_ROUND_TRIP_MS = 250;
const UNUSUAL_LOSS_PERCENT = 5;
const MIN_LOST_PACKETS = 5;

/** Lists this server's connections to its peers that are unusually slow, or lose packets. */
export function listPoorLinks({ raft, rpc }: ServerContext): NonNullable<ServerStats["poorLinks"]> {
  return raft.status().configuration.servers.flatMap(({ id }) => {
    const link = rpc.measureLink(id);
    if (link === undefined) return [];
    const { roundTripMs, sentPackets, lostPackets } = link;
    const lostPercent = Math.round((100 * lostPackets) / Math.max(1, sentPackets));
    const isLossy = lostPackets >= MIN_LOST_PACKETS && lostPercent >= UNUSUAL_LOSS_PERCENT;
    return isLossy || roundTripMs >= UNUSUAL_ROUND_TRIP_MS ? { id, roundTripMs, lostPercent } : [];
  });
}
