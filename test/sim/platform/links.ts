import type { SimRandom } from "../engine/random.ts";
import type { FaultField, FaultProfile } from "../fault-profile.ts";

/** Initial TCP retransmission timeout, doubled on each retry (RFC 6298, with Linux's minimum). */
const RETRANSMIT_MS = 200;

/** The two ends of a message. */
type Route = readonly [from: string, to: string];

interface Impairment {
  readonly lossRate: number;
  readonly delayMs: number;
}

/** Models reachability and latency between hosts, which are identified by IP address. */
export class Links {
  readonly #random: SimRandom;
  readonly #cuts = new Map<string, number>();
  readonly #poweredOff = new Set<string>();
  readonly #onHealed: (() => void)[] = [];
  /** The faults that have affected a message. */
  readonly injected = new Set<FaultField>();
  /** Additional loss and one-way delay for all traffic of a host. */
  readonly impairments = new Map<string, Impairment>();
  /** The hosts to which no other has a route, so that sending to them fails at once. */
  readonly unroutable = new Set<string>();
  weather: FaultProfile;

  constructor(random: SimRandom, weather: FaultProfile) {
    this.#random = random;
    this.weather = weather;
  }

  /** Blocks traffic from `from` to `to` until the result is disposed. */
  cut(from: string, to: string): Disposable {
    const key = `${from}>${to}`;
    let open = true;
    this.#cuts.set(key, (this.#cuts.get(key) ?? 0) + 1);
    return {
      [Symbol.dispose]: () => {
        if (!open) return;
        open = false;
        this.#cuts.set(key, (this.#cuts.get(key) ?? 1) - 1);
        for (const listener of this.#onHealed) listener();
      },
    };
  }

  blocked(from: string, to: string): boolean {
    return (
      (this.#cuts.get(`${from}>${to}`) ?? 0) > 0 ||
      this.#poweredOff.has(from) ||
      this.#poweredOff.has(to)
    );
  }

  /** Powers the host off. It sends nothing, not even connection resets. */
  powerOff(host: string): void {
    this.#poweredOff.add(host);
  }

  powerOn(host: string): void {
    if (!this.#poweredOff.delete(host)) return;
    for (const listener of this.#onHealed) listener();
  }

  onHeal(run: () => void): void {
    this.#onHealed.push(run);
  }

  /** Returns a random one-way latency. */
  latencyMs(route?: Route): number {
    const delayMs = this.#findImpairment(route)?.delayMs ?? 0;
    return this.#random.between(...this.weather.latencyMs) + delayMs;
  }

  shouldDrop(route?: Route): boolean {
    const impairment = this.#findImpairment(route);
    if (impairment !== undefined && this.#random.chance(impairment.lossRate)) return true;
    return this.#draw("lossRate");
  }

  shouldDuplicate(): boolean {
    return this.#draw("duplicateRate");
  }

  shouldReorder(): boolean {
    return this.#draw("reorderRate");
  }

  #findImpairment(route: Route | undefined): Impairment | undefined {
    return route && (this.impairments.get(route[0]) ?? this.impairments.get(route[1]));
  }

  #draw(rate: FaultField): boolean {
    const isHit = this.weather[rate] > 0 && this.#random.chance(this.weather[rate]);
    if (isHit) this.injected.add(rate);
    return isHit;
  }

  /** Returns the latency of a TCP segment, including retransmissions. */
  streamLatencyMs(route: Route): number {
    let ms = this.latencyMs(route);
    for (let wait = RETRANSMIT_MS; this.shouldDrop(route); wait *= 2) ms += wait;
    return ms;
  }
}
