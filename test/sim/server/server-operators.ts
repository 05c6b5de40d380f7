import { KvorumError } from "../../../src/lib/util/errors.ts";
import { asPromise, type MaybeAsync } from "../../../src/lib/util/maybe-async.ts";
import type { RpcBackend } from "../../../src/model/index.ts";
import type { Outcome } from "../checkers/history.ts";
import type { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { FaultProfile } from "../fault-profile.ts";
import type { FaultInjector } from "../faults.ts";
import { simulateCall } from "../simulate-call.ts";
import type { SimServer } from "./sim-server.ts";

const OPTIONS = { datacenter: "", token: "" };

/** Simulates operators who call the operator API on random servers. */
export class ServerOperators {
  readonly #scheduler: Scheduler;
  readonly #random: SimRandom;
  readonly #servers: readonly SimServer[];
  /**
   * IDs of servers whose removal may have succeeded. Such a server is not added back until it has
   * been wiped.
   */
  readonly #retired = new Set<string>();

  constructor(scheduler: Scheduler, random: SimRandom, places: readonly SimServer[]) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#servers = places;
  }

  begin(faults: FaultInjector, weather: FaultProfile): void {
    faults.every(weather.membershipEveryMs, () => this.#changeMembership());
    faults.every(weather.transferEveryMs, () => this.#transfer());
    faults.every(weather.snapshotEveryMs, () => {
      const server = this.#random.pick(this.#servers);
      this.#execute(server, "snapshot", () => server.raft?.snapshotNow());
    });
  }

  /** Returns the leader with the highest term. */
  leader(): SimServer | undefined {
    const leaders = this.#servers.filter((server) => server.leads);
    return leaders.sort((a, b) => (b.raft?.status().term ?? 0) - (a.raft?.status().term ?? 0))[0];
  }

  #transfer(): void {
    const id = this.#random.chance(0.5) ? this.#random.pick(this.#servers).id : "";
    const server = this.#random.pick(this.#servers);
    this.#execute(server, `transfer to "${id}"`, () =>
      call(server, (backend) =>
        backend.call("Operator.RaftTransferLeader", { id, options: OPTIONS }),
      ),
    );
  }

  /** Adds or removes a random server. Autopilot promotes added servers to voters. */
  #changeMembership(): void {
    const configuration = this.leader()?.raft?.status().configuration;
    if (configuration === undefined) return;
    const server = this.#random.pick(this.#servers);
    const outside = this.#servers.filter(
      ({ id }) =>
        !this.#retired.has(id) && !configuration.servers.some((server) => server.id === id),
    );
    const voters = configuration.servers.filter((server) => server.suffrage === "voter");
    if (outside.length > 0 && this.#random.chance(0.6)) {
      const { address } = this.#random.pick(outside);
      this.#execute(server, `add ${address}`, () =>
        call(server, (backend) =>
          backend.call("Operator.RaftAddPeer", { address, options: OPTIONS }),
        ),
      );
    } else if (voters.length > 2) {
      const { id } = this.#random.pick(configuration.servers);
      this.#retired.add(id);
      const run = (): Promise<unknown> | undefined =>
        call(server, (backend) =>
          backend.call("Operator.RaftRemovePeer", { id, address: "", options: OPTIONS }),
        );
      this.#execute(server, `remove ${id}`, run, (outcome) => this.#onRemoved(id, outcome));
    }
  }

  /** Replaces a removed server with a new, empty one. */
  #onRemoved(id: string, outcome: Outcome): void {
    if (outcome === "failed") this.#retired.delete(id);
    if (outcome !== "ok") return;
    const server = this.#servers.find((one) => one.id === id);
    this.#scheduler.scheduleGlobal(this.#random.between(300, 1_500), () => {
      if (server?.id !== id) return;
      server.wipe();
      server.start();
    });
  }

  #execute(
    server: SimServer,
    what: string,
    run: () => Promise<unknown> | undefined,
    then?: (outcome: Outcome) => void,
  ): void {
    this.#scheduler.trace(`operator at ${server.name}: ${what}`);
    const { process } = server;
    // Reject the call if the server is stopping or not ready, so that the call is not counted as
    // successful.
    const begin = (): Promise<unknown> =>
      run() ?? Promise.reject(new KvorumError("unavailable", "The server is not there for calls"));
    void simulateCall(this.#scheduler, {
      process,
      latencyMs: 0.2,
      timeoutMs: 10_000,
      run: begin,
    }).then((response) => {
      this.#scheduler.trace(
        `operator at ${server.name}: ${what}: ${response.outcome} ${response.error?.message ?? ""}`,
      );
      then?.(response.outcome);
    });
  }
}

/** Calls the backend. Returns `undefined`, not a promise, if the server is unavailable. */
function call(
  server: SimServer,
  request: (backend: RpcBackend) => MaybeAsync<unknown>,
): Promise<unknown> | undefined {
  const { backend } = server;
  return backend === undefined ? undefined : asPromise(() => request(backend));
}
