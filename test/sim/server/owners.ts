import { decodeServiceDefinition } from "../../../src/model/index.ts";
import type { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { FaultInjector } from "../faults.ts";
import { simulateCall } from "../simulate-call.ts";
import type { SimServer } from "./sim-server.ts";

const EVERY_MS = 300;
const CALL_TIMEOUT_MS = 5_000;
const OPTIONS = { datacenter: "", token: "" };

/** Tracks a service that was registered with an agent, and whether the service has been removed. */
interface Owned {
  readonly id: string;
  readonly place: SimServer;
  /**
   * The server's ID when the service was registered. If the server is replaced, the new server does
   * not have the service.
   */
  readonly machine: string;
  /** `maybe` means that the outcome of the removal is unknown. */
  removed: "no" | "maybe" | "yes";
}

/**
 * Simulates users who register services with agents and deregister some from the catalog. An
 * acknowledged registration is never repeated.
 */
export class ServiceOwners {
  readonly #scheduler: Scheduler;
  readonly #random: SimRandom;
  readonly #servers: readonly SimServer[];
  readonly #leader: () => SimServer | undefined;
  readonly #owned: Owned[] = [];
  #made = 0;

  constructor(
    scheduler: Scheduler,
    random: SimRandom,
    of: { readonly places: readonly SimServer[]; readonly leader: () => SimServer | undefined },
  ) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#servers = of.places;
    this.#leader = of.leader;
  }

  begin(faults: FaultInjector): void {
    faults.every(EVERY_MS, () => (this.#random.chance(0.5) ? this.#register() : this.#remove()));
  }

  /** Returns a mismatch between the expected services and the catalog or agents, or `undefined`. */
  findViolation(members: ReadonlySet<string>): string | undefined {
    const state = this.#leader()?.state;
    for (const { id, place: server, machine, removed } of this.#owned) {
      if (server.id !== machine || !members.has(server.name) || removed === "maybe") continue;
      const wanted = removed === "no";
      const there =
        state?.catalog
          .nodeServices(server.name)
          .value?.services.some((service) => service.id === id) ?? false;
      if (there !== wanted)
        return `${id} of ${server.name} is ${wanted ? "not " : ""}in the catalog`;
      if ((server.local?.service(id) !== undefined) !== wanted)
        return `the agent of ${server.name} ${wanted ? "has lost" : "still has"} ${id}`;
    }
    return undefined;
  }

  #register(): void {
    const server = this.#random.pick(this.#servers);
    const { local, process, id: machine } = server;
    if (local === undefined) return;
    const id = `owned-${++this.#made}`;
    const definition = decodeServiceDefinition({ ID: id, Name: "owned" });
    const run = (): Promise<void> =>
      local.registerService(definition, { replaceExistingChecks: false });
    void simulateCall(this.#scheduler, {
      process,
      latencyMs: 0.2,
      timeoutMs: CALL_TIMEOUT_MS,
      run,
    }).then(({ outcome }) => {
      this.#scheduler.trace(`${id} with the agent of ${server.name}: ${outcome}`);
      if (outcome === "ok") this.#owned.push({ id, place: server, machine, removed: "no" });
    });
  }

  /** Deregisters a random service that has already been synced to the catalog. */
  #remove(): void {
    const state = this.#leader()?.state;
    const seen = this.#owned.filter(
      ({ id, place: server, removed }) =>
        removed === "no" &&
        state?.catalog
          .nodeServices(server.name)
          .value?.services.some((service) => service.id === id) === true,
    );
    if (seen.length === 0) return;
    const owned = this.#random.pick(seen);
    const { process, backend, name } = this.#random.pick(this.#servers);
    if (backend === undefined) return;
    owned.removed = "maybe";
    const request = { node: owned.place.name, serviceId: owned.id, checkId: "", options: OPTIONS };
    const run = async (): Promise<void> => backend.call("Catalog.Deregister", request);
    void simulateCall(this.#scheduler, {
      process,
      latencyMs: 0.2,
      timeoutMs: CALL_TIMEOUT_MS,
      run,
    }).then(({ outcome }) => {
      this.#scheduler.trace(`${owned.id} removed at ${name}: ${outcome}`);
      if (outcome !== "unknown") owned.removed = outcome === "ok" ? "yes" : "no";
    });
  }
}
