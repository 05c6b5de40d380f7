import {
  acquireLock,
  Client,
  type HeldLock,
  TransportError,
} from "../../../../src/api/client/index.ts";
import { type Clock, realClock, sleepUnlessAborted } from "../../../../src/lib/platform/index.ts";
import { waitForAbort } from "../../../../src/lib/util/async/abort.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { Recorder } from "../../../guarantees/workload/recorder.ts";
import { createHolderClock } from "../clocks.ts";
import type { World, WorldAgent } from "../interfaces.ts";

const LOCK = "jobs/nightly/.lock";
const CONTENDERS = 3;
/** The time between SIGTERM and SIGKILL in `kvorum lock`, all of which a command uses. */
const STOP_MS = 5_000;
const MAX_INTERRUPTION_MS = 8_000;
/** Keeps two interruptions from adding up to a long one. */
const RECOVERY_MS = 2_000;
const ISOLATION_MS = 40_000;
const ELECTION_TTL_MS = 15_000;

/** Selects the lock request of `kvorum lock`, or that of the library's `elect`. */
type LockUser = "command" | "election";

/** Runs commands under one lock until `signal` aborts. */
export async function runLockCommands(
  world: World,
  recorder: Recorder,
  user: LockUser,
  signal: AbortSignal,
): Promise<void> {
  const names = Array.from({ length: CONTENDERS }, (_, at) => `${user}-${at + 1}`);
  await Promise.all(names.map((name) => new Contender(world, recorder, name, user).run(signal)));
}

class Contender {
  readonly #world: World;
  readonly #recorder: Recorder;
  readonly #clock: Clock;
  readonly #name: string;
  readonly #agent: WorldAgent;
  readonly #isElection: boolean;
  #interruption: "outage" | "rate-limit" | undefined;

  constructor(world: World, recorder: Recorder, name: string, user: LockUser) {
    this.#isElection = user === "election";
    this.#world = world;
    this.#clock = createHolderClock(world);
    this.#recorder = recorder;
    this.#agent = recorder.target.random.pick(world.agents);
    this.#name = `${name} on ${this.#agent.name}`;
  }

  async run(signal: AbortSignal): Promise<void> {
    const token = this.#world.managementToken;
    using client = new Client({ address: this.#agent.httpAddress, token });
    const environment = { clock: this.#clock, transport: this.#makeInterruptible(client) };
    const timing = this.#isElection ? { ttlMs: ELECTION_TTL_MS } : { stopMs: STOP_MS };
    const request = { key: LOCK, name: this.#name, limit: 1, ...timing, signal };
    while (!signal.aborted) {
      try {
        await using lock = await acquireLock(environment, request);
        await this.#runCommand(lock, signal);
      } catch (error) {
        if (!(error instanceof KvorumError) && error !== signal.reason) throw error;
      }
      await this.#recorder.pause(5);
    }
  }

  #makeInterruptible(client: Client): Pick<Client, "call"> {
    return {
      call: async (...request) => {
        const response = this.#interruption === undefined && (await client.call(...request));
        if (this.#interruption === "outage")
          throw new TransportError("The agent is down", { cause: undefined });
        return response || { status: 429, headers: {}, body: Buffer.alloc(0) };
      },
    };
  }

  async #runCommand(lock: HeldLock, signal: AbortSignal): Promise<void> {
    const { scheduler } = this.#world;
    const client = this.#name;
    const fromMs = scheduler.now;
    scheduler.trace(`${client} starts with session ${lock.session}`);
    await this.#work(AbortSignal.any([signal, lock.lost]));
    const isCutOff = this.#isElection && this.#recorder.target.random.chance(0.4);
    if (isCutOff) {
      // To the servers this is a crash, but the leader works on until it is told to stop.
      this.#interruption = "outage";
      await waitForAbort(lock.lost);
    }
    const lostMs = lock.lost.aborted ? scheduler.now : undefined;
    if (lostMs !== undefined && !this.#isElection)
      await new Promise<void>((resolve) => this.#clock.after(STOP_MS, resolve));
    scheduler.trace(`${client} ${lostMs === undefined ? "ends" : "is killed"}`);
    const command = { client, lock: LOCK, fromMs, toMs: scheduler.now, lostMs, isCutOff };
    this.#recorder.history.commands.push(command);
    // Lets the session expire before the release can arrive.
    if (isCutOff) await scheduler.sleep(STOP_MS);
    this.#interruption = undefined;
  }

  /** Holds the lock for a while, during which the holder may be interrupted or cut off. */
  async #work(signal: AbortSignal): Promise<void> {
    const world = this.#world;
    const { random } = this.#recorder.target;
    const wait = (ms: number): Promise<unknown> => sleepUnlessAborted(realClock, ms, signal);
    await wait(random.between(0, 3_000));
    const allowsFault = world.calmSinceMs === undefined && !world.isInIncident;
    if (world.has("faults") && allowsFault && random.chance(0.15)) {
      using _cut = world.partition([this.#agent], world.agents);
      await wait(ISOLATION_MS);
    } else if (random.chance(0.5)) {
      const fromMs = world.scheduler.now;
      this.#interruption = random.pick(["outage", "rate-limit"]);
      await wait(random.between(0, MAX_INTERRUPTION_MS));
      this.#interruption = undefined;
      const interruption = { client: this.#name, fromMs, toMs: world.scheduler.now };
      this.#recorder.history.interruptions.push(interruption);
      await wait(RECOVERY_MS);
    }
  }
}
