import type { Counter, Gauge, Histogram, Metrics } from "../../lib/platform/index.ts";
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
export class GossipMetrics {
  readonly udpSent: Counter;
  readonly udpReceived: Counter;
  readonly tcpConnect: Counter;
  readonly tcpAccept: Counter;
  readonly tcpSent: Counter;
  readonly alive: Counter;
  readonly suspect: Counter;
  readonly dead: Counter;
  readonly refuted: Counter;
  readonly probeFailed: Counter;
  readonly onlyStream: Counter;
  readonly suspicionExtended: Counter;
  readonly stalls: Counter;
  readonly badMessages: Counter;
  readonly oldMessages: Counter;
  readonly refused: Counter;
  readonly conflicts: Counter;
  readonly sendFailed: Counter;
  readonly lostItems: Counter;
  readonly streamsRefused: Counter;
  readonly health: Gauge;
  readonly gossip: Histogram;
  readonly probe: Histogram;
  readonly pushPull: Histogram;
  readonly events: Counter;
  readonly queries: Counter;
  readonly messagesReceived: Histogram;
  readonly intentQueue: Histogram;
  readonly eventQueue: Histogram;
  readonly queryQueue: Histogram;
  readonly coordinateAdjustment: Histogram;
  readonly coordinateRejected: Counter;
  readonly snapshotAppend: Histogram;
  readonly snapshotCompact: Histogram;
  readonly #metrics: Metrics;
  readonly #members: Readonly<Record<MemberChange, Counter>>;
  readonly #eventNames = new Map<string, Counter>();

  constructor(metrics: Metrics) {
    this.#metrics = metrics;
    this.udpSent = metrics.counter("memberlist.udp.sent", "Bytes of gossip sent in datagrams");
    this.udpReceived = metrics.counter(
      "memberlist.udp.received",
      "Bytes of gossip received in datagrams",
    );
    this.tcpConnect = metrics.counter("memberlist.tcp.connect", "Outbound gossip TCP connections");
    this.tcpAccept = metrics.counter("memberlist.tcp.accept", "Inbound gossip TCP connections");
    this.tcpSent = metrics.counter("memberlist.tcp.sent", "Bytes of gossip sent in streams");
    this.alive = metrics.counter(
      "memberlist.msg.alive",
      "Members that became alive or were updated",
    );
    this.suspect = metrics.counter("memberlist.msg.suspect", "Suspicions started");
    this.dead = metrics.counter("memberlist.msg.dead", "Members declared dead or left");
    this.refuted = metrics.counter(
      "memberlist.msg.refuted",
      "Suspicions about this node that it refuted",
    );
    this.probeFailed = metrics.counter("memberlist.degraded.timeout", "Probes that timed out");
    this.onlyStream = metrics.counter(
      "memberlist.degraded.probe",
      "Probes that succeeded over TCP but not UDP",
    );
    this.suspicionExtended = metrics.counter(
      "memberlist.degraded.held_back",
      "Suspicions extended because the problem appeared to be local",
    );
    this.stalls = metrics.counter("memberlist.degraded.stall", "Event loop stalls");
    this.badMessages = metrics.counter("memberlist.msg.bad", "Messages that could not be decoded");
    this.oldMessages = metrics.counter(
      "memberlist.msg.old",
      "Duplicate, superseded or replayed membership messages",
    );
    this.refused = metrics.counter("memberlist.msg.refused", "Rejected nodes and member lists");
    this.conflicts = metrics.counter("memberlist.conflict", "Node name conflicts");
    this.sendFailed = metrics.counter("memberlist.udp.failed", "Datagrams that could not be sent");
    this.lostItems = metrics.counter(
      "serf.listener.lost",
      "Events dropped because a listener was too slow",
    );
    this.streamsRefused = metrics.counter(
      "memberlist.tcp.refused",
      "Gossip TCP connections rejected because of overload",
    );
    this.health = metrics.gauge("memberlist.health.score", "Local health score; 0 is healthy");
    this.gossip = metrics.histogram(
      "memberlist.gossip",
      "Duration of a gossip round, milliseconds",
    );
    this.probe = metrics.histogram("memberlist.probeNode", "Probe round-trip time, milliseconds");
    this.pushPull = metrics.histogram(
      "memberlist.pushPullNode",
      "Duration of a push/pull, milliseconds",
    );
    this.events = metrics.counter("serf.events", "User events seen");
    this.queries = metrics.counter("serf.queries", "Queries seen");
    this.messagesReceived = metrics.histogram(
      "serf.msgs.received",
      "Sizes of Serf messages received, bytes",
    );
    this.intentQueue = metrics.histogram("serf.queue.Intent", "Intents queued for broadcast");
    this.eventQueue = metrics.histogram("serf.queue.Event", "Events queued for broadcast");
    this.queryQueue = metrics.histogram("serf.queue.Query", "Queries queued for broadcast");
    this.coordinateAdjustment = metrics.histogram(
      "serf.coordinate.adjustment-ms",
      "Change in this node's coordinate per sample, milliseconds",
    );
    this.coordinateRejected = metrics.counter(
      "serf.coordinate.rejected",
      "Coordinates rejected as invalid",
    );
    this.snapshotAppend = metrics.histogram(
      "serf.snapshot.appendLine",
      "Time to append to the Serf snapshot, milliseconds",
    );
    this.snapshotCompact = metrics.histogram(
      "serf.snapshot.compact",
      "Time to compact the Serf snapshot, milliseconds",
    );
    const change = (name: MemberChange, what: string): Counter =>
      metrics.counter(`serf.member.${name}`, `Members that ${what}`);
    this.#members = {
      join: change("join", "joined"),
      leave: change("leave", "left"),
      failed: change("failed", "failed"),
      update: change("update", "changed their tags or refuted a leave"),
      reap: change("reap", "were reaped"),
    };
  }

  member(change: MemberChange): void {
    this.#members[change].add(1);
  }

  event(name: string): void {
    this.events.add(1);
    let counter = this.#eventNames.get(name);
    if (counter === undefined) {
      if (this.#eventNames.size >= MAX_EVENT_METRIC_CARDINALITY) return;
      counter = this.#metrics.counter(`serf.events.${name}`, "User events received with this name");
      this.#eventNames.set(name, counter);
    }
    counter.add(1);
  }
}
