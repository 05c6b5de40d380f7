import type { Clock, Counter } from "../../../lib/platform/index.ts";
import { COUNT_MS } from "./limits.ts";
import type { TrafficMeters } from "./meters.ts";
import type { RelayCounts } from "./relay.ts";

/** Sums up the bytes of all connections to a port before they get into its metrics. */
export class ByteCounts implements RelayCounts {
  readonly #clock: Clock;
  readonly #meters: TrafficMeters;
  #received = 0;
  #sent = 0;
  #armed = false;

  constructor(clock: Clock, meters: TrafficMeters) {
    this.#clock = clock;
    this.#meters = meters;
  }

  received(bytes: number): void {
    this.#received += bytes;
    if (!this.#armed) this.#arm();
  }

  sent(bytes: number): void {
    this.#sent += bytes;
    if (!this.#armed) this.#arm();
  }

  #arm(): void {
    this.#armed = true;
    this.#clock.after(COUNT_MS, () => {
      this.#armed = false;
      tell(this.#meters.received, this.#received);
      tell(this.#meters.sent, this.#sent);
      this.#received = 0;
      this.#sent = 0;
    });
  }
}

function tell(counter: Counter, bytes: number): void {
  if (bytes > 0) counter.add(bytes);
}
