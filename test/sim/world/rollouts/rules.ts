import type { Scheduler } from "../../engine/scheduler.ts";
import { defineExemption } from "../cases.ts";
import type { Instance } from "./instance.ts";
import { type FakeProgram, isGood, TRIAL_MS } from "./program.ts";

const FIRST_PAUSE_MS = 60_000;
const MAX_PAUSE_MS = 3_600_000;
const MAX_BATCH_SHARE = 0.25;

const countLostContact = defineExemption("a turn that has passed from an instance without contact");

/** The attempts of one command at a release that has not proved itself. */
interface Attempts {
  readonly instance: Instance;
  failures: number;
  failedAtMs: number;
}

/** Judges the instances of one program by what their processes do, and not by their reports. */
export class RolloutRules {
  /** The first rule that was violated. */
  violation: string | undefined;
  /** The most instances that were down for a change together. */
  maxDown = 0;
  readonly #scheduler: Scheduler;
  readonly #instances: readonly Instance[];
  readonly #batch: number | undefined;
  readonly #proved = new Set<string>();
  readonly #attempts = new Map<string, Map<FakeProgram, Attempts>>();
  /** The programs whose agent was out of reach for so long that their turn may have passed on. */
  readonly #unreachable = new Set<FakeProgram | undefined>();
  readonly #retried = new Set<FakeProgram | undefined>();

  /** All instances start together with `first`, so it counts as proved. */
  constructor(
    scheduler: Scheduler,
    instances: readonly Instance[],
    { batch, first }: { readonly batch: number | undefined; readonly first: string },
  ) {
    this.#scheduler = scheduler;
    this.#instances = instances;
    this.#batch = batch;
    this.#proved.add(first);
  }

  /** Returns the failures with a release since it was last stored, by instance. */
  listFailures(release: string): readonly Attempts[] {
    return [...(this.#attempts.get(release)?.values() ?? [])].filter(({ failures }) => failures);
  }

  /** Reports whether a command that has failed with a release still runs. */
  hasLiveFailure(release: string): boolean {
    const attempts = [...(this.#attempts.get(release) ?? [])];
    return attempts.some(([program, it]) => it.failures > 0 && it.instance.program === program);
  }

  /** Starts afresh with a release that a write or a restore has put in the store. */
  noteStored(release: string): void {
    this.#attempts.delete(release);
    this.#unreachable.clear();
  }

  noteUnreachable({ program }: Instance): void {
    this.#unreachable.add(program);
  }

  /** Lets each instance skip one pause. */
  noteRetryCommand(): void {
    for (const { program } of this.#instances) this.#retried.add(program);
  }

  checkRestart(instance: Instance): void {
    this.#noteProofs();
    const down = this.#instances.filter(({ program }) => program?.isDownForChange);
    const limit = this.#batch ?? Math.max(1, Math.floor(this.#instances.length * MAX_BATCH_SHARE));
    this.maxDown = Math.max(this.maxDown, down.length);
    if (this.#exceeds(down, instance, limit))
      this.#fail(`${listNames(down)} are down for a change, and the batch is ${limit}`);
  }

  checkStart(instance: Instance, release: string): void {
    const { program, name } = instance;
    this.#noteProofs();
    if (program === undefined || this.#proved.has(release)) return;
    const byProgram = this.#attempts.get(release) ?? new Map<FakeProgram, Attempts>();
    this.#attempts.set(release, byProgram);
    const own = byProgram.get(program);
    if (own !== undefined) return this.#checkPause(program, own);
    byProgram.set(program, { instance, failures: 0, failedAtMs: 0 });
    const live = [...byProgram].filter(([each, { instance }]) => instance.program === each);
    const tried = live.map(([, attempts]) => attempts.instance);
    if (this.#exceeds(tried, instance, this.#batch ?? 1))
      this.#fail(
        `${name} gets ${release}, which is not proved. It has reached ${listNames(tried)}`,
      );
  }

  noteCrash({ program }: Instance, release: string): void {
    const attempts = program && this.#attempts.get(release)?.get(program);
    if (attempts === undefined) return;
    attempts.failures++;
    attempts.failedAtMs = this.#scheduler.now;
  }

  checkCommandExit({ name, savedRelease }: Instance): void {
    if (savedRelease !== undefined) this.#fail(`${name} exits, although it has a saved copy`);
  }

  checkSavedCopies(): void {
    this.#noteProofs();
    for (const { name, savedRelease } of this.#instances)
      if (savedRelease !== undefined && !this.#proved.has(savedRelease))
        this.#fail(`${name} has saved ${savedRelease}, which is not proved`);
  }

  #checkPause(program: FakeProgram, { instance, failures, failedAtMs }: Attempts): void {
    if (failures === 0 || this.#retried.delete(program)) return;
    const pauseMs = Math.round(this.#scheduler.now - failedAtMs);
    if (pauseMs < Math.min(FIRST_PAUSE_MS * 2 ** (failures - 1), MAX_PAUSE_MS))
      this.#fail(`${instance.name} tries again ${pauseMs} ms after failure ${failures}`);
  }

  #exceeds(instances: readonly Instance[], newest: Instance, limit: number): boolean {
    if (instances.length <= limit) return false;
    const inContact = instances.filter((it) => it === newest || !this.#unreachable.has(it.program));
    if (inContact.length <= limit) countLostContact();
    return inContact.length > limit;
  }

  #noteProofs(): void {
    for (const { program } of this.#instances) {
      const readyMs = this.#scheduler.now - (program?.readySinceMs ?? Number.POSITIVE_INFINITY);
      if (program && readyMs >= TRIAL_MS && isGood(program.release))
        this.#proved.add(program.release);
    }
  }

  #fail(text: string): void {
    this.#scheduler.trace(`VIOLATED: ${text}`);
    this.violation ??= text;
  }
}

function listNames(instances: readonly Instance[]): string {
  return instances.map(({ name, agent }) => `${name} on ${agent.name}`).join(", ");
}
