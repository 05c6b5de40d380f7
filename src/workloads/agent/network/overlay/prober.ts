import {
  type Clock,
  type HostPort,
  type JobSupervisor,
  OutcomeWindow,
  sleepUnlessAborted,
  VERDICT_SPAN_MS,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import {
  isEncryptedNetwork,
  isMultiHostNetwork,
  type NodeNetworks,
  OVERLAY_OPTIONS,
  type OverlayLoss,
  type OverlaySignal,
} from "../../../../model/workload/index.ts";
import { encodeProbePacket, type OverlayProbe } from "./probe-packet.ts";

const ROUND_MS = 2_500;
/** A node exchanges probes with these neighbors in the ring of a network's sorted node IDs. */
const RING_OFFSETS = [-2, -1, 1, 2];
/** The rounds of two nodes are not aligned, so a single round without a probe is normal. */
const SILENT_ROUNDS = 2;
/** After this many rounds in which only small probes arrived, the loss is not random. */
const SIZE_DEPENDENT_ROUNDS = 5;
/** A longer gap between two rounds makes the neighbors miss probes through no fault of the path. */
const MAX_ROUND_GAP_MS = 3 * ROUND_MS;
/** Enough to notice the loss of a fifth of the packets, but not of one in a hundred. */
const SMALL_PROBES = 7;
/** The probes of many networks at once would overflow a neighbor's socket. */
const NEIGHBORS_PER_BURST = 32;
const BURST_PAUSE_MS = 20;
const MAX_REPORTED_LOSSES = 32;
/** The largest IP packet that fits into a UDP datagram with its VXLAN headers, rounded down. */
const MAX_PROBE_BYTES = 65_000;

export type ProbePath = "host" | "tunnel";

export interface ProbeTransport {
  /** Opens the sockets for receiving and for sending on these paths, and closes all others. */
  prepare(paths: ReadonlySet<ProbePath>): Promise<void>;
  send(path: ProbePath, packet: Buffer, to: HostPort): void;
}

export interface OverlayProberOptions {
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly nodeId: string;
  getLatestNetworks(): NodeNetworks | undefined;
  /** Returns a network's MTU, or `undefined` if this node has no bridge that can receive probes. */
  getMtu(vxlanId: number): number | undefined;
}

interface Neighbor {
  readonly nodeId: string;
  readonly networkId: string;
  readonly vxlanId: number;
  readonly path: ProbePath;
  readonly address: HostPort;
}

interface Arrivals {
  readonly outcomes: OutcomeWindow<"lost" | "too-large">;
  /** The round of this node in which a probe of each size last arrived. */
  readonly heardIn: Record<OverlayProbe["size"], number>;
  /** The sender's latest round, and how many of its probes have not arrived. */
  round?: number;
  missing: number;
  mtu?: number;
}

/** Sends probes to a few nodes of each overlay network, and reports whose probes are missing. */
export class OverlayProber {
  readonly #options: OverlayProberOptions;
  #latest: NodeNetworks | undefined;
  #neighbors: readonly Neighbor[] = [];
  #arrivals = new Map<string, Arrivals>();
  #round = 0;
  #sendingSince = 0;
  #sentAt = Number.NEGATIVE_INFINITY;

  constructor(options: OverlayProberOptions) {
    this.#options = options;
  }

  async run(transport: ProbeTransport, signal: AbortSignal): Promise<void> {
    const { clock, nodeId, getLatestNetworks } = this.#options;
    const job = this.#options.jobs.add({
      name: "overlay probes",
      problem: "health-unknown",
      signal,
    });
    while (!signal.aborted) {
      const latest = getLatestNetworks();
      if (latest !== undefined && latest !== this.#latest)
        this.#neighbors = listNeighbors(latest, nodeId);
      this.#latest = latest;
      try {
        await job.run(async () => {
          await transport.prepare(new Set(this.#neighbors.map(({ path }) => path)));
          this.#startRound();
          await this.#sendAll(transport, signal);
        });
      } catch (error) {
        crashOnBug(error);
        this.#arrivals.clear();
      }
      await sleepUnlessAborted(clock, ROUND_MS, signal);
    }
    await transport.prepare(new Set());
  }

  receive(probe: OverlayProbe): void {
    const arrivals = this.#arrivals.get(getKey(probe));
    if (arrivals === undefined) return;
    arrivals.heardIn[probe.size] = this.#round;
    arrivals.mtu = probe.mtu;
    if (probe.round !== arrivals.round) {
      for (let lost = 0; lost < arrivals.missing; lost++)
        arrivals.outcomes.record(getCause(arrivals));
      arrivals.round = probe.round;
      arrivals.missing = probe.copies + 1;
    }
    arrivals.missing -= 1;
    // Do not count small probes as successes while full-size probes are lost.
    if (this.#round - arrivals.heardIn.full <= SILENT_ROUNDS) arrivals.outcomes.record(undefined);
  }

  /** Returns the neighbors on the first networks, up to the number that one network has. */
  listNearestNodes(): readonly { readonly nodeId: string; readonly host: string }[] {
    const hosts = new Map(this.#neighbors.map(({ nodeId, address }) => [nodeId, address.host]));
    return [...hosts].slice(0, RING_OFFSETS.length).map(([nodeId, host]) => ({ nodeId, host }));
  }

  getSignal(): OverlaySignal | undefined {
    if (this.#neighbors.length === 0) return undefined;
    const now = this.#options.clock.now();
    return {
      isSending:
        now - this.#sentAt <= MAX_ROUND_GAP_MS && now - this.#sendingSince >= VERDICT_SPAN_MS,
      losses: this.#neighbors
        .flatMap((each) => this.#findLoss(each) ?? [])
        .slice(0, MAX_REPORTED_LOSSES),
    };
  }

  #findLoss(neighbor: Neighbor): OverlayLoss | undefined {
    const outcomes = this.#arrivals.get(getKey(neighbor))?.outcomes;
    const verdict = outcomes?.judge() ?? "ok";
    if (verdict === "ok") return undefined;
    const { nodeId, networkId, address, path } = neighbor;
    const port = address.port + (path === "tunnel" ? 1 : 0);
    return { nodeId, networkId, verdict, port, isSizeDependent: outcomes?.cause === "too-large" };
  }

  /** Records a loss for each silent neighbor. Counts rounds, because this process may pause. */
  #startRound(): void {
    const { clock, getMtu } = this.#options;
    if (clock.now() - this.#sentAt > MAX_ROUND_GAP_MS) this.#sendingSince = clock.now();
    this.#sentAt = clock.now();
    const round = ++this.#round;
    const previous = this.#arrivals;
    this.#arrivals = new Map();
    for (const neighbor of this.#neighbors) {
      if (getMtu(neighbor.vxlanId) === undefined) continue;
      const arrivals: Arrivals = previous.get(getKey(neighbor)) ?? {
        outcomes: new OutcomeWindow(clock),
        heardIn: { full: round, small: round },
        missing: 0,
      };
      this.#arrivals.set(getKey(neighbor), arrivals);
      if (round - arrivals.heardIn.full > SILENT_ROUNDS)
        arrivals.outcomes.record(getCause(arrivals));
    }
  }

  async #sendAll(transport: ProbeTransport, signal: AbortSignal): Promise<void> {
    // Random loss affects all networks between two nodes, so one of them is enough to measure it.
    const measured = new Set<string>();
    for (const [at, neighbor] of this.#neighbors.entries()) {
      this.#send(transport, neighbor, measured.has(neighbor.nodeId) ? 1 : SMALL_PROBES);
      measured.add(neighbor.nodeId);
      if ((at + 1) % NEIGHBORS_PER_BURST === 0)
        await sleepUnlessAborted(this.#options.clock, BURST_PAUSE_MS, signal);
    }
  }

  #send(transport: ProbeTransport, neighbor: Neighbor, copies: number): void {
    const { nodeId, getMtu } = this.#options;
    const { vxlanId, path, address } = neighbor;
    const mtu = getMtu(vxlanId) ?? 0;
    // As in TCP, the smaller MTU of the two ends limits the packets.
    const theirMtu = this.#arrivals.get(getKey(neighbor))?.mtu ?? 0;
    const fullBytes = Math.min(mtu, theirMtu, MAX_PROBE_BYTES);
    const probe = { nodeId, vxlanId, mtu, copies, round: this.#round };
    const small = encodeProbePacket({ ...probe, size: "small" }, 0);
    for (let sent = 0; sent < copies; sent++) transport.send(path, small, address);
    transport.send(path, encodeProbePacket({ ...probe, size: "full" }, fullBytes), address);
  }
}

function getCause({ heardIn: { small, full } }: Arrivals): "lost" | "too-large" {
  return small - full >= SIZE_DEPENDENT_ROUNDS ? "too-large" : "lost";
}

function getKey({ vxlanId, nodeId }: Neighbor | OverlayProbe): string {
  return `${vxlanId}/${nodeId}`;
}

function listNeighbors(latest: NodeNetworks, ownId: string): readonly Neighbor[] {
  return latest.networks.flatMap(({ network, members }) => {
    const ring = Object.keys(members)
      .filter((id) => latest.nodes[id]?.address)
      .sort();
    const at = ring.indexOf(ownId);
    const vxlanIds = network.driverOptions[OVERLAY_OPTIONS.vxlanIds];
    if (at < 0 || !vxlanIds || !isMultiHostNetwork(network)) return [];
    const ids = new Set(
      RING_OFFSETS.flatMap((offset) => ring.at((at + offset) % ring.length) ?? []),
    );
    ids.delete(ownId);
    return [...ids].map(
      (nodeId): Neighbor => ({
        nodeId,
        networkId: network.id,
        vxlanId: Number.parseInt(vxlanIds, 10),
        path: isEncryptedNetwork(network) || latest.encryptsAll === true ? "tunnel" : "host",
        address: { host: latest.nodes[nodeId]?.address ?? "", port: latest.dataPathPort },
      }),
    );
  });
}
