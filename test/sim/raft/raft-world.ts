import type { NodeId } from "../../../src/lib/util/ids.ts";
import { RaftInvariants } from "../checkers/raft-rules.ts";
import type { StorageLedger } from "../checkers/storage-ledger.ts";
import { describeRaftServers, isConverged, type RaftServerHandle } from "../convergence.ts";
import { SimRandom } from "../engine/random.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import { type FaultProfile, generateFaultProfile, NO_FAULTS } from "../fault-profile.ts";
import { FaultInjector } from "../faults.ts";
import { Links } from "../platform/links.ts";
import { DatagramNet, type Tamper } from "../platform/raft-transport.ts";
import type { Sandbox } from "../world/world.ts";
import { Operators } from "./operators.ts";
import { type RaftBugHooks, RaftServer } from "./raft-server.ts";
import { type LeaseCheck, RegisterClients } from "./register-clients.ts";
import { encodeRegisterCommand } from "./register-machine.ts";
import { findRegisterViolation } from "./register-rules.ts";

/** Number of extra empty servers available for membership changes. */
const SPARE_SERVERS = 2;
/** Deadline for the final reads without faults, allowing for a leader change. */
const LAST_READS_MS = 5_000;

export interface RaftWorldOptions extends RaftBugHooks {
  readonly seed: number;
  readonly servers: number;
  /** Defaults to 1. */
  readonly raftMultiplier?: number;
  /** The pause between a client's operations. Long pauses let the leader become idle. */
  readonly thinkMs?: number;
  readonly weather?: FaultProfile;
  readonly onLine?: ((line: string) => void) | undefined;
  readonly tamper?: Tamper;
  readonly mayReadHere?: LeaseCheck;
}

/** Simulates Raft alone, with a minimal state machine and an unreliable datagram transport. */
export class RaftWorld {
  readonly scheduler: Scheduler;
  readonly rules: RaftInvariants;
  readonly clients: RegisterClients;
  readonly servers: readonly RaftServer[];
  readonly #links: Links;
  readonly #faults: FaultInjector;
  readonly #operators: Operators;
  readonly #weather: FaultProfile;
  readonly #first: number;
  readonly #raftMultiplier: number;
  readonly #thinkMs: number;

  constructor({ scheduler, mounts }: Sandbox, options: RaftWorldOptions) {
    const random = new SimRandom(options.seed, "raft world");
    const weather = options.weather ?? generateFaultProfile(options.seed);
    const ledgers = new Map<NodeId, StorageLedger>();
    this.scheduler = scheduler;
    this.#weather = weather;
    this.#first = options.servers;
    this.#raftMultiplier = options.raftMultiplier ?? 1;
    this.#thinkMs = options.thinkMs ?? 40;
    this.#links = new Links(random.fork("links"), weather);
    this.rules = new RaftInvariants({
      scheduler,
      ledgers,
      idOf: (process) => process.name as NodeId,
      commandsDiffer: true,
    });
    const net = new DatagramNet(scheduler, this.#links);
    net.tamper = options.tamper;
    const places = options.servers + (weather.membershipEveryMs > 0 ? SPARE_SERVERS : 0);
    this.servers = Array.from(
      { length: places },
      (_, at) =>
        new RaftServer(at + 1, {
          scheduler,
          net,
          random: random.fork(`server ${at}`),
          raftMultiplier: this.#raftMultiplier,
          weather,
          rules: this.rules,
          ledgers,
          mounts,
          plants: options,
        }),
    );
    this.#faults = new FaultInjector({
      scheduler,
      random: random.fork("faults"),
      links: this.#links,
      weather,
      victims: this.servers,
    });
    this.#operators = new Operators(scheduler, random.fork("operators"), this.servers);
    this.clients = new RegisterClients({
      scheduler,
      random: random.fork("clients"),
      servers: this.servers,
      keys: 1 + random.int(5),
      mayReadHere: options.mayReadHere,
    });
  }

  /** Starts all servers, bootstraps the cluster, then injects faults for the given time. */
  async run(forMs: number): Promise<void> {
    this.#links.weather = NO_FAULTS;
    for (const server of this.servers) server.start();
    await this.scheduler.run(1_000, () =>
      this.servers.every((server) => server.node !== undefined),
    );
    const initialServers = this.servers.slice(0, this.#first);
    const bootstrapServer = initialServers[0];
    void bootstrapServer?.node?.bootstrap(
      initialServers.map(({ id, host, name }) => ({ id, address: host, suffrage: "voter", name })),
    );
    await this.scheduler.run(
      3_000 * this.#raftMultiplier,
      () => this.#operators.leader() !== undefined,
    );
    this.#links.weather = this.#weather;
    this.#faults.begin();
    this.#operators.begin(this.#faults, this.#weather);
    this.clients.begin(4, this.#thinkMs);
    await this.scheduler.run(forMs);
  }

  /** Stops fault injection, and stops the clients shortly afterwards. */
  async calm(): Promise<void> {
    this.#faults.end();
    this.#links.weather = NO_FAULTS;
    for (const server of this.servers) server.disk.weather = NO_FAULTS;
    await this.scheduler.run(1_000);
    this.clients.end();
  }

  /**
   * Waits for a leader and for all members to apply its committed entries, then checks the history.
   */
  async untilConverged(withinMs: number): Promise<void> {
    await this.scheduler.run(withinMs, () => this.#isConverged());
    if (!this.#isConverged())
      this.scheduler.fail("convergence", `not within ${withinMs} ms of calm: ${this.#describe()}`);
    await this.#readAll();
    const fault = findRegisterViolation(this.clients.history, this.clients.keys);
    if (fault !== undefined) this.scheduler.fail("linearizability", fault);
    this.#checkRefusedProposals();
    if (this.scheduler.failure !== undefined) throw this.scheduler.failure;
  }

  /** Checks that no server has applied a proposal whose error says that it had no effect. */
  #checkRefusedProposals(): void {
    for (const { input, outcome, invoked, server } of this.clients.history.operations) {
      if (input.kind === "get" || outcome !== "failed") continue;
      if (this.rules.wasApplied(encodeRegisterCommand(input, invoked)))
        this.scheduler.fail(
          "refused proposals",
          `${server} refused ${JSON.stringify(input)}, but it was applied`,
        );
    }
  }

  /** Reads every key to verify that acknowledged writes survived. */
  async #readAll(): Promise<void> {
    let left = this.clients.keys.length;
    for (const key of this.clients.keys) {
      void this.#readWithRetry(key).then(() => {
        left--;
      });
    }
    await this.scheduler.run(LAST_READS_MS * this.#raftMultiplier, () => left === 0);
    if (left > 0)
      this.scheduler.fail(
        "convergence",
        `no leader served the final reads after faults stopped: ${this.#describe()}`,
      );
  }

  /** Reads a key, retrying through leader changes. */
  async #readWithRetry(key: string): Promise<void> {
    for (;;) {
      const leader = this.#operators.leader();
      if (
        leader !== undefined &&
        (
          await this.clients.execute(
            "last",
            leader,
            { kind: "get", key, mode: "consistent" },
            LAST_READS_MS,
          )
        ).outcome === "ok"
      )
        return;
      await this.scheduler.sleep(50);
    }
  }

  #isConverged(): boolean {
    return isConverged(
      this.#operators.leader()?.node?.status(),
      this.#handles(),
      this.rules.committedUpTo,
    );
  }

  #describe(): string {
    return describeRaftServers(this.#handles());
  }

  #handles(): readonly RaftServerHandle[] {
    return this.servers.map(({ id, name, node }) => ({ id, name, raft: node }));
  }
}
