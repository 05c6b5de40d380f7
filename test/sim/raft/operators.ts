import type { RaftNode } from "../../../src/cluster/raft/index.ts";
import type { Outcome } from "../checkers/history.ts";
import type { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import type { FaultProfile } from "../fault-profile.ts";
import type { FaultInjector } from "../faults.ts";
import { simulateCall } from "../simulate-call.ts";
import type { RaftServer } from "./raft-server.ts";

const MAX_VOTERS = 5;

/** Simulates operators who add and remove servers, transfer leadership and take snapshots. */
export class Operators {
  readonly #scheduler: Scheduler;
  readonly #random: SimRandom;
  readonly #servers: readonly RaftServer[];
  /**
   * IDs of servers whose removal may have succeeded. Such a server is not added back until it has
   * been wiped.
   */
  readonly #retired = new Set<string>();

  constructor(scheduler: Scheduler, random: SimRandom, servers: readonly RaftServer[]) {
    this.#scheduler = scheduler;
    this.#random = random;
    this.#servers = servers;
  }

  begin(faults: FaultInjector, weather: FaultProfile): void {
    faults.every(weather.membershipEveryMs, () => this.#changeMembership());
    faults.every(weather.transferEveryMs, () => this.#transfer());
    faults.every(weather.snapshotEveryMs, () =>
      this.#execute(this.#random.pick(this.#servers), "snapshot", (node) => node.snapshotNow()),
    );
  }

  leader(): RaftServer | undefined {
    const leaders = this.#servers.filter((server) => server.node?.status().role === "leader");
    return leaders.sort((a, b) => (b.node?.status().term ?? 0) - (a.node?.status().term ?? 0))[0];
  }

  #transfer(): void {
    const leader = this.leader();
    if (leader === undefined) return;
    const to = this.#random.chance(0.5) ? this.#random.pick(this.#servers).id : undefined;
    this.#execute(leader, `transfer to ${to ?? "anyone"}`, (node) => node.transferLeadership(to));
  }

  #changeMembership(): void {
    const leader = this.leader();
    const configuration = leader?.node?.status().configuration;
    if (leader === undefined || configuration === undefined) return;
    const voters = configuration.servers.filter((server) => server.suffrage === "voter");
    const learners = configuration.servers.filter((server) => server.suffrage === "learner");
    const unjoined = this.#servers.filter(
      (server) =>
        server.node?.status().configuration.servers.length === 0 && !this.#retired.has(server.id),
    );
    const random = this.#random;
    const dice = random.float();
    if (dice < 0.3 && unjoined.length > 0 && configuration.servers.length < MAX_VOTERS) {
      const { id, host, name } = random.pick(unjoined);
      this.#execute(leader, `add ${id}`, (node) =>
        node.changeMembership({ kind: "add-learner", id, address: host, name }),
      );
    } else if (dice < 0.65 && learners.length > 0) {
      const { id } = random.pick(learners);
      this.#execute(leader, `promote ${id}`, (node) =>
        node.changeMembership({ kind: "promote", id }),
      );
    } else if (dice < 0.75 && voters.length > 2) {
      const { id } = random.pick(voters);
      this.#execute(leader, `demote ${id}`, (node) =>
        node.changeMembership({ kind: "demote", id }),
      );
    } else if (voters.length > 2 || learners.length > 0) {
      const { id } = random.pick(voters.length > 2 ? configuration.servers : learners);
      this.#retired.add(id);
      this.#execute(
        leader,
        `remove ${id}`,
        (node) => node.changeMembership({ kind: "remove", id }),
        (outcome) => this.#onRemoved(id, outcome),
      );
    }
  }

  /** Replaces a removed server with a new, empty one. */
  #onRemoved(id: string, outcome: Outcome): void {
    if (outcome === "failed") this.#retired.delete(id);
    if (outcome !== "ok") return;
    const server = this.#servers.find((one) => one.id === id);
    this.#scheduler.scheduleGlobal(this.#random.between(500, 2_000), () => {
      if (server?.id !== id) return;
      server.wipe();
      server.start();
    });
  }

  #execute(
    server: RaftServer,
    what: string,
    run: (node: RaftNode) => Promise<unknown>,
    then?: (outcome: Outcome) => void,
  ): void {
    const { node, process, name } = server;
    if (node === undefined) return;
    this.#scheduler.trace(`operator at ${name}: ${what}`);
    void simulateCall(this.#scheduler, {
      process,
      latencyMs: 0.2,
      timeoutMs: 10_000,
      run: () => run(node),
    }).then((response) => {
      this.#scheduler.trace(
        `operator at ${name}: ${what}: ${response.outcome} ${response.error?.message ?? ""}`,
      );
      then?.(response.outcome);
    });
  }
}
