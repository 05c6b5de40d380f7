import type { NetworkCoordinateCache } from "./coordinates.ts";
import type { GossipDriver } from "./driver.ts";

/** Returns pool statistics with Serf's key names. */
export function getPoolStats(
  { gossip, serf }: GossipDriver,
  coordinates: NetworkCoordinateCache,
  encrypted: boolean,
): Readonly<Record<string, string>> {
  const members = serf.members();
  const { clocks, queued } = serf;
  const count = (status: string): string =>
    String(members.filter((member) => member.status === status).length);
  return {
    coordinate_resets: String(coordinates.resets),
    encrypted: String(encrypted),
    event_queue: String(queued.events),
    event_time: String(clocks.event),
    failed: count("failed"),
    health_score: String(gossip.healthScore),
    intent_queue: String(queued.intents),
    left: count("left"),
    member_time: String(clocks.member),
    members: String(members.length),
    query_queue: String(queued.queries),
    query_time: String(clocks.query),
  };
}
