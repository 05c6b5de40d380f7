import { getErrorMessage } from "../../../../src/lib/util/errors.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import type { SimContainer } from "../../docker/container.ts";
import { getEngine } from "../../docker/feature.ts";
import type { SimRandom } from "../../engine/random.ts";
import { type SimCallResult, simulateCall } from "../../simulate-call.ts";
import type { World, WorldAgent } from "../interfaces.ts";
import type { Connection } from "./connection.ts";
import type { StoreHistory } from "./store-history.ts";

const CALL_TIMEOUT_MS = 10_000;
const POLL_INTERVAL_MS = 1_000;
/** Covers the longest restart delay of a container, five minutes, and a rollout after it. */
const MAX_WAIT_MS = 400_000;

/** The world as the users of workloads and their invariants see it. */
export class Cluster {
  /** The errors that nodes reported for tasks which have since been deleted, by service ID. */
  readonly prunedErrors = new Map<string, readonly string[]>();
  readonly world: World;
  readonly random: SimRandom;
  readonly #history: StoreHistory;

  constructor(world: World, random: SimRandom, history: StoreHistory) {
    this.world = world;
    this.random = random;
    this.#history = history;
  }

  /** The newest state that any server has applied. */
  get view(): WorkloadStateView {
    return this.#history.latest;
  }

  get isStoreFull(): boolean {
    const sizeBytes = this.world.leader()?.server?.state.sizeBytes ?? 0;
    return sizeBytes > (this.world.plan.quotaBytes ?? Number.POSITIVE_INFINITY);
  }

  /** Lists the containers that run the programs of tasks. */
  listContainers(agents: readonly WorldAgent[] = this.world.agents): SimContainer[] {
    const running = agents.flatMap((agent) => getEngine(agent).listRunning());
    return running.filter(({ isHelper }) => !isHelper);
  }

  /** Runs a user's command on an agent, by default on a random server. Never rejects. */
  async call<T>(
    label: string,
    command: (connection: Connection) => Promise<T>,
    agent = this.pickServer(),
  ): Promise<SimCallResult<T>> {
    const { scheduler, managementToken: token } = this.world;
    const { run, running } = agent;
    if (run === undefined || running === undefined)
      return { outcome: "failed", output: undefined, error: undefined };
    const result = await simulateCall(scheduler, {
      process: run.process,
      latencyMs: 0.2,
      timeoutMs: CALL_TIMEOUT_MS,
      run: () => command({ backend: running.backend, clock: run.process, token }),
    });
    const error = result.error === undefined ? "" : getErrorMessage(result.error);
    scheduler.trace(`user at ${agent.name}: ${label}: ${result.outcome} ${error}`);
    return result;
  }

  /** Repeats a command until it succeeds, or finds its object gone. */
  insist(label: string, command: (connection: Connection) => Promise<unknown>): Promise<void> {
    return this.waitFor("requests are served", async () => {
      const { outcome, error } = await this.call(label, command);
      return outcome === "ok" || error?.code === "not-found" ? undefined : `${label}: ${error}`;
    });
  }

  /** Polls until `findViolation` finds none, and fails the seed if that takes too long. */
  async waitFor(
    rule: string,
    findViolation: () => string | undefined | Promise<string | undefined>,
  ): Promise<void> {
    const { scheduler } = this.world;
    const deadline = scheduler.now + MAX_WAIT_MS;
    for (let violation = await findViolation(); violation; violation = await findViolation()) {
      scheduler.trace(`waiting until ${rule}: ${violation}`);
      if (scheduler.now > deadline) return scheduler.fail(rule, violation);
      await scheduler.sleep(POLL_INTERVAL_MS);
    }
  }

  /** Fails the seed if there is a violation. */
  require(rule: string, violation: string | undefined): void {
    if (violation !== undefined) this.world.scheduler.fail(rule, violation);
  }

  pickServer(): WorldAgent {
    const servers = this.world.agents.filter(({ server }) => server !== undefined);
    return this.random.pick(servers.length > 0 ? servers : this.world.agents);
  }
}
