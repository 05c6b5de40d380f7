import type { Counter, Metrics } from "../../lib/platform/index.ts";
import type { MemberChange } from "./types.ts";

/**
 * Maximum number of event names that get a separate counter. Bounds metric cardinality, since names
 * come from the network.
 */
const MAX_EVENT_METRIC_CARDINALITY = 64;

/**
 * Gossip metrics, named as in Consul. As in Consul, a server's LAN and WAN pools share the same
 * series.
 */
export type GossipMetrics = Readonly<ReturnType<typeof createGossipMetrics>>;

export function createGossipMetrics(metrics: Metrics) {
  const events = metrics.counter("serf.events", "User events seen");
  const eventNames = new Map<string, Counter>();
  const change = (name: MemberChange, what: string): Counter =>
    metrics.counter(`serf.member.${name}`, `Members that ${what}`);
  const members: Readonly<Record<MemberChange, Counter>> = {
    join: change("join", "joined"),
    leave: change("leave", "left"),
    failed: change("failed", "failed"),
    update: change("update", "changed their tags or refuted a leave"),
    reap: change("reap", "were reaped"),
  };
  return {
    udpSent: metrics.counter("memberlist.udp.sent", "Bytes of gossip sent in datagrams"),
    udpReceived: metrics.counter(
      "memberlist.udp.received",
      "Bytes of gossip received in datagrams",
    ),
    tcpConnect: metrics.counter("memberlist.tcp.connect", "Outbound gossip TCP connections"),
    tcpAccept: metrics.counter("memberlist.tcp.accept", "Inbound gossip TCP connections"),
    tcpSent: metrics.counter("memberlist.tcp.sent", "Bytes of gossip sent in streams"),
    alive: metrics.counter("memberlist.msg.alive", "Members that became alive or were updated"),
    suspect: metrics.counter("memberlist.msg.suspect", "Suspicions started"),
    dead: metrics.counter("memberlist.msg.dead", "Members declared dead or left"),
    refuted: metrics.counter(
      "memberlist.msg.refuted",
      "Suspicions about this node that it refuted",
    ),
    probeFailed: metrics.counter("memberlist.degraded.timeout", "Probes that timed out"),
    onlyStream: metrics.counter(
      "memberlist.degraded.probe",
      "Probes that succeeded over TCP but not UDP",
    ),
    heldBack: metrics.counter(
      "memberlist.degraded.held_back",
      "Reported failures that were held back until this node had checked them",
    ),
    stalls: metrics.counter("memberlist.degraded.stall", "Event loop stalls"),
    badMessages: metrics.counter("memberlist.msg.bad", "Messages that could not be decoded"),
    oldMessages: metrics.counter(
      "memberlist.msg.old",
      "Duplicate, superseded or replayed membership messages",
    ),
    refused: metrics.counter("memberlist.msg.refused", "Rejected nodes and member lists"),
    conflicts: metrics.counter("memberlist.conflict", "Node name conflicts"),
    sendFailed: metrics.counter("memberlist.udp.failed", "Datagrams that could not be sent"),
    lostItems: metrics.counter(
      "serf.listener.lost",
      "Events dropped because a listener was too slow",
    ),
    streamsRefused: metrics.counter(
      "memberlist.tcp.refused",
      "Gossip TCP connections rejected because of overload",
    ),
    health: metrics.gauge("memberlist.health.score", "Local health score; 0 is healthy"),
    gossip: metrics.histogram("memberlist.gossip", "Duration of a gossip round, milliseconds"),
    probe: metrics.histogram("memberlist.probeNode", "Probe round-trip time, milliseconds"),
    pushPull: metrics.histogram("memberlist.pushPullNode", "Duration of a push/pull, milliseconds"),
    queries: metrics.counter("serf.queries", "Queries seen"),
    messagesReceived: metrics.histogram(
      "serf.msgs.received",
      "Sizes of Serf messages received, bytes",
    ),
    intentQueue: metrics.histogram("serf.queue.Intent", "Intents queued for broadcast"),
    eventQueue: metrics.histogram("serf.queue.Event", "Events queued for broadcast"),
    queryQueue: metrics.histogram("serf.queue.Query", "Queries queued for broadcast"),
    coordinateAdjustment: metrics.histogram(
      "serf.coordinate.adjustment-ms",
      "Change in this node's coordinate per sample, milliseconds",
    ),
    coordinateRejected: metrics.counter(
      "serf.coordinate.rejected",
      "Coordinates rejected as invalid",
    ),
    snapshotAppend: metrics.histogram(
      "serf.snapshot.appendLine",
      "Time to append to the Serf snapshot, milliseconds",
    ),
    snapshotCompact: metrics.histogram(
      "serf.snapshot.compact",
      "Time to compact the Serf snapshot, milliseconds",
    ),
    member(change: MemberChange): void {
      members[change].add(1);
    },

    event(name: string): void {
      events.add(1);
      let counter = eventNames.get(name);
      if (counter === undefined) {
        if (eventNames.size >= MAX_EVENT_METRIC_CARDINALITY) return;
        counter = metrics.counter(`serf.events.${name}`, "User events received with this name");
        eventNames.set(name, counter);
      }
      counter.add(1);
    },
  };
}
