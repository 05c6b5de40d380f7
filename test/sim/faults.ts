import type { SimDisk } from "./disk/disk.ts";
import type { SimProcess } from "./engine/process.ts";
import type { SimRandom } from "./engine/random.ts";
import type { Scheduler } from "./engine/scheduler.ts";
import { FAULTS, type FaultField, type FaultProfile } from "./fault-profile.ts";
import type { Links } from "./platform/links.ts";

/** The mean interval between attempts at a fault that is overdue. */
const OVERDUE_EVERY_MS = 1_500;

/** Tries to inject a fault, and returns whether it happened. */
export type FaultAttempt = () => boolean | Promise<boolean>;

/** A server into which faults can be injected. */
export interface FaultTarget {
  readonly name: string;
  readonly host: string;
  readonly disk: SimDisk;
  /** The current process, or `undefined` if the server is down. */
  readonly process: SimProcess | undefined;
  /** Starts the server. No-op if it is running. */
  start(): void;
  /** Kills the server immediately. On power loss, peers are not notified. No-op if it is down. */
  crash(powerLoss: boolean): void;
  /** Restarts the server gracefully. Returns false if it is not running. */
  restart(): boolean;
  /** Breaks one of the server's connections. Returns false if it has none. */
  reset(): boolean;
}

/** Records the start of a fault, and returns a function that records its end. */
type FaultListener = (
  kind: "partition" | "pause" | "clock-jump" | "slow-disk" | "full-disk" | "hung-disk",
  targets: readonly FaultTarget[],
) => () => void;

/** Injects random faults into servers according to a fault profile. */
export class FaultInjector {
  readonly #scheduler: Scheduler;
  readonly #random: SimRandom;
  readonly #links: Links;
  readonly #weather: FaultProfile;
  readonly #targets: readonly FaultTarget[];
  readonly #repairs = new Set<() => void>();
  readonly #onFault: FaultListener | undefined;
  /** The faults that have not happened yet, by name. */
  readonly #missing = new Map<string, FaultAttempt>();
  #pending = 0;
  #active = false;
  #isSuspended = false;

  constructor(parts: {
    readonly scheduler: Scheduler;
    readonly random: SimRandom;
    readonly links: Links;
    readonly weather: FaultProfile;
    readonly victims: readonly FaultTarget[];
    readonly onFault?: FaultListener;
  }) {
    this.#onFault = parts.onFault;
    this.#scheduler = parts.scheduler;
    this.#random = parts.random;
    this.#links = parts.links;
    this.#weather = parts.weather;
    this.#targets = parts.victims;
  }

  /** The number of attempts that have not finished. */
  get pending(): number {
    return this.#pending;
  }

  get isSuspended(): boolean {
    return this.#isSuspended;
  }

  begin(): void {
    this.#active = true;
    // A fault that no code injects stays missing.
    for (const [field, { name }] of Object.entries(FAULTS))
      if (this.#weather[field as FaultField] > 0) this.#missing.set(name, () => false);
    this.deal("crashEveryMs", () => this.#crash());
    this.deal("blackoutEveryMs", () => this.#blackout());
    this.deal("restartEveryMs", () => this.#random.pick(this.#targets).restart());
    this.deal("partitionEveryMs", () => this.#partition());
    this.deal("resetEveryMs", () => this.#random.pick(this.#targets).reset());
    this.deal("stallEveryMs", () => this.#stall());
    this.deal("wallStepEveryMs", () => this.#stepWall());
    this.deal("slowDiskEveryMs", () => this.#slowDisk());
    this.deal("fullDiskEveryMs", () => this.#fullDisk());
    this.deal("hungDiskEveryMs", () => this.#hangDisk());
    for (const field of ["lossRate", "duplicateRate", "reorderRate"] as const)
      if (this.#weather[field] > 0)
        this.#missing.set(FAULTS[field].name, () => this.#links.injected.has(field));
  }

  /** Injects a fault of the profile, if it is enabled. */
  deal(field: FaultField, attempt: FaultAttempt): void {
    if (this.#weather[field] > 0) this.repeat(FAULTS[field].name, this.#weather[field], attempt);
  }

  /** Attempts a fault at random intervals. `injectMissing` sees to it that it happens. */
  repeat(name: string, meanMs: number, attempt: FaultAttempt): void {
    this.#missing.set(name, attempt);
    this.every(meanMs, () => void this.#attempt(name, attempt));
  }

  /**
   * Ends the random faults, and retries each that has not happened, which the recovering cluster
   * soon permits. Returns the names of those that still have not happened after `withinMs`.
   */
  async injectMissing(withinMs: number): Promise<readonly string[]> {
    const scheduler = this.#scheduler;
    const deadline = scheduler.now + withinMs;
    this.#active = false;
    const retry = async ([name, attempt]: [string, FaultAttempt]): Promise<void> => {
      await scheduler.sleep(this.#random.between(0, OVERDUE_EVERY_MS));
      while (this.#missing.has(name) && scheduler.now < deadline) {
        await this.#attempt(name, attempt);
        // After a success, this gives the fault time to take effect before it is repaired.
        await scheduler.sleep(this.#random.between(0.5, 1.5) * OVERDUE_EVERY_MS);
      }
    };
    await Promise.all([...this.#missing].map(retry));
    return [...this.#missing.keys()];
  }

  async #attempt(name: string, attempt: FaultAttempt): Promise<void> {
    this.#pending++;
    try {
      if (await attempt()) this.#missing.delete(name);
    } catch (error) {
      this.#scheduler.failWith(name, error);
    } finally {
      this.#pending--;
    }
  }

  /** Calls `inject` at random intervals with mean `meanMs`, until fault injection ends. */
  every(meanMs: number, inject: () => void): void {
    if (meanMs <= 0) return;
    this.#scheduler.scheduleGlobal(this.#random.exponential(meanMs), () => {
      if (!this.#active) return;
      if (!this.#isSuspended) inject();
      this.every(meanMs, inject);
    });
  }

  /** Stops injecting faults, repairs the active ones and starts all stopped servers. */
  end(): void {
    this.#active = false;
    this.#repairAll();
  }

  /** Repairs the active faults, and injects no others until `resume`. */
  suspend(): void {
    this.#isSuspended = true;
    this.#repairAll();
  }

  resume(): void {
    this.#isSuspended = false;
  }

  #repairAll(): void {
    for (const repair of [...this.#repairs]) repair();
    for (const target of this.#targets) target.start();
  }

  /** Calls `repair` after `ms`, or when fault injection ends if that is earlier. */
  repairAfter(ms: number, repair: () => void): void {
    const once = (): void => {
      if (this.#repairs.delete(once)) repair();
    };
    this.#repairs.add(once);
    this.#scheduler.scheduleGlobal(ms, once);
  }

  #crash(): boolean {
    const up = this.#targets.filter((target) => target.process !== undefined);
    if (up.length * 2 <= this.#targets.length + 1) return false;
    const target = this.#random.pick(up);
    const powerLoss = this.#random.chance(this.#weather.powerLossShare);
    this.#scheduler.trace(`${target.name} crashes${powerLoss ? " (power)" : ""}`);
    target.crash(powerLoss);
    this.repairAfter(this.#random.between(...this.#weather.downMs), () => target.start());
    return true;
  }

  #blackout(): boolean {
    this.#scheduler.trace("all crash");
    for (const target of this.#targets) {
      target.crash(true);
      this.repairAfter(this.#random.between(...this.#weather.downMs), () => target.start());
    }
    return true;
  }

  #partition(): boolean {
    const side = new Set(this.#someHosts());
    const oneWay = this.#random.chance(0.4);
    this.#scheduler.trace(`cut off${oneWay ? " one way" : ""}: ${[...side].join(" ")}`);
    const cuts = this.#targets.flatMap((from) =>
      this.#targets
        .filter(
          (to) => side.has(from.host) !== side.has(to.host) && (!oneWay || side.has(from.host)),
        )
        .map((to) => this.#links.cut(from.host, to.host)),
    );
    const recordEnd = this.#onFault?.(
      "partition",
      this.#targets.filter(({ host }) => side.has(host)),
    );
    this.repairAfter(this.#random.between(...this.#weather.partitionMs), () => {
      recordEnd?.();
      this.#scheduler.trace("mended");
      for (const cut of cuts) cut[Symbol.dispose]();
    });
    return true;
  }

  /**
   * Picks a random nonempty subset of the hosts. If there are several hosts, the subset never
   * includes all of them.
   */
  #someHosts(): readonly string[] {
    const hosts = this.#targets.map((target) => target.host);
    const count = 1 + this.#random.int(Math.max(1, hosts.length - 1));
    while (hosts.length > count) hosts.splice(this.#random.int(hosts.length), 1);
    return hosts;
  }

  #stall(): boolean {
    const target = this.#random.pick(this.#targets);
    this.pause(target, this.#random.between(...this.#weather.stallMs));
    return target.process !== undefined;
  }

  pause(target: FaultTarget, ms: number): void {
    // A second stall does not extend the first, so its record would claim a pause that never was.
    if (target.process?.stalled === true) return;
    const recordEnd = this.#onFault?.("pause", [target]);
    if (recordEnd !== undefined) this.#scheduler.scheduleGlobal(ms, recordEnd);
    this.#scheduler.trace(`${target.name} stalls ${ms.toFixed(0)} ms`);
    target.process?.stall(ms);
  }

  #stepWall(): boolean {
    const far = this.#weather.wallStepMs;
    const target = this.#random.pick(this.#targets);
    if (target.process === undefined) return false;
    const ms = this.#random.between(-far, far);
    this.#scheduler.trace(`${target.name} clock jumps ${ms.toFixed(0)} ms`);
    target.process.stepWall(ms);
    this.#onFault?.("clock-jump", [target])();
    return true;
  }

  #slowDisk(): boolean {
    const target = this.#random.pick(this.#targets);
    const { disk, name } = target;
    const recordEnd = this.#onFault?.("slow-disk", [target]);
    disk.slowMs = this.#random.between(...this.#weather.slowDiskMs);
    this.#scheduler.trace(`${name} disk slow by ${disk.slowMs.toFixed(0)} ms`);
    this.repairAfter(this.#random.between(300, 3_000), () => {
      disk.slowMs = 0;
      recordEnd?.();
    });
    return target.process !== undefined;
  }

  #hangDisk(): boolean {
    const target = this.#random.pick(this.#targets);
    const recordEnd = this.#onFault?.("hung-disk", [target]);
    const ms = this.#random.between(...this.#weather.hungDiskMs);
    this.#scheduler.trace(`${target.name} disk hangs for ${ms.toFixed(0)} ms`);
    const hang = target.disk.hang();
    this.repairAfter(ms, () => {
      hang[Symbol.dispose]();
      recordEnd?.();
    });
    return target.process !== undefined;
  }

  #fullDisk(): boolean {
    const target = this.#random.pick(this.#targets);
    const { disk, name } = target;
    const recordEnd = this.#onFault?.("full-disk", [target]);
    this.#scheduler.trace(`${name} disk full`);
    disk.full = true;
    this.repairAfter(this.#random.between(...this.#weather.fullDiskMs), () => {
      disk.full = false;
      recordEnd?.();
    });
    return target.process !== undefined;
  }
}
