import type { VolumeDetails } from "../../../../src/model/workload/index.ts";
import type { Outcome } from "../../checkers/history.ts";
import type { SimRandom } from "../../engine/random.ts";
import { simulateCall } from "../../simulate-call.ts";
import type { World } from "../interfaces.ts";
import type { Connection } from "../workloads/connection.ts";
import { VolumeClient } from "./client.ts";

const CALL_TIMEOUT_MS = 20_000;

/** Runs commands through random agents. */
export class VolumeUser {
  readonly #world: World;
  readonly #random: SimRandom;

  constructor(world: World, random: SimRandom) {
    this.#world = world;
    this.#random = random;
  }

  async run(
    command: string,
    operation: (connection: Connection) => Promise<unknown>,
  ): Promise<Outcome> {
    const { scheduler, agents, managementToken: token } = this.#world;
    const { name, run, running } = this.#random.pick(agents);
    if (run === undefined || running === undefined) return "failed";
    const { process } = run;
    scheduler.trace(`volumes: ${command} via ${name}`);
    const { outcome, error } = await simulateCall(scheduler, {
      process,
      latencyMs: 1,
      timeoutMs: CALL_TIMEOUT_MS,
      run: () => operation({ backend: running.backend, clock: process, token }),
    });
    scheduler.trace(`volumes: ${command}: ${outcome} ${error?.message ?? ""}`);
    return outcome;
  }

  /** Returns no volumes if the command fails. */
  async listVolumes(): Promise<readonly VolumeDetails[]> {
    let volumes: readonly VolumeDetails[] = [];
    await this.run("volume ls", async (connection) => {
      volumes = await new VolumeClient(connection).list();
    });
    return volumes;
  }
}
