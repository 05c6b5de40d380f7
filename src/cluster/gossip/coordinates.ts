import type { RandomSource } from "../../lib/platform/index.ts";
import type { Coordinate } from "../../lib/util/net/network-coordinate.ts";
import { CoordinateClient, estimateRttSeconds } from "./core/index.ts";
import type { GossipMetrics } from "./metrics.ts";
import { WireError } from "./wire/error.ts";
import { decodeCoordinate, encodeCoordinate } from "./wire/serf.ts";

const FRACTIONS = 2 ** 32;

/** This node's network coordinate and the last known coordinates of its peers. */
export class NetworkCoordinateCache {
  readonly #client: CoordinateClient;
  readonly #others = new Map<string, Coordinate>();
  readonly #metrics: GossipMetrics;

  constructor(random: RandomSource, metrics: GossipMetrics) {
    this.#client = new CoordinateClient(() => random.int(FRACTIONS) / FRACTIONS);
    this.#metrics = metrics;
  }

  get own(): Coordinate {
    return this.#client.coordinate;
  }

  get resets(): number {
    return this.#client.resets;
  }

  /** Returns the encoded coordinate to include in a direct ack. */
  payload(): Uint8Array {
    return encodeCoordinate(this.#client.coordinate);
  }

  get(name: string): Coordinate | undefined {
    return this.#others.get(name);
  }

  getRoundTripMs(name: string): number | undefined {
    const seconds = this.#client.getMinLatency(name);
    return seconds === undefined ? undefined : seconds * 1000;
  }

  /** Updates the coordinate from a direct ack's round-trip time and payload. */
  observeAck(name: string, rttMs: number, payload: Uint8Array | undefined): void {
    try {
      const other = decodeCoordinate(payload);
      if (other === undefined) return;
      const before = this.#client.coordinate;
      if (!this.#client.update(name, other, rttMs / 1000))
        return this.#metrics.coordinateRejected.add(1);
      this.#others.set(name, other);
      this.#metrics.coordinateAdjustment.observe(
        estimateRttSeconds(before, this.#client.coordinate) * 1000,
      );
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#metrics.coordinateRejected.add(1);
    }
  }

  forget(name: string): void {
    this.#client.forget(name);
    this.#others.delete(name);
  }
}
