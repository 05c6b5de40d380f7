import {
  LOG_START,
  planEpoch,
  type RaftConfigurationServer,
  type RaftNode,
  type RaftOptions,
  type RaftTransport,
  startRaft,
  storeEpoch,
} from "../../../../src/cluster/raft/index.ts";
import { restoreRaft } from "../../../../src/cluster/raft/restore.ts";
import { JobSupervisor } from "../../../../src/lib/platform/time/jobs.ts";
import { asNodeId, type NodeId } from "../../../../src/lib/util/ids.ts";
import { FakeClock, FakeDisk, ListMachine, RecordingMetrics, SILENT } from "./fakes.ts";

export interface TestServer {
  readonly name: string;
  readonly disk: FakeDisk;
  machine: ListMachine;
  metrics: RecordingMetrics;
  node: RaftNode | undefined;
  failures: unknown[];
}

/**
 * Raft servers with in-memory storage and transport on one fake clock. Messages arrive in order
 * after `latencyMs`.
 */
export class World {
  readonly clock = new FakeClock();
  readonly servers = new Map<string, TestServer>();
  readonly cut = new Set<string>();
  readonly sent: { readonly from: string; readonly to: string; readonly message: unknown }[] = [];
  readonly #handlers = new Map<
    string,
    {
      readonly handler: (from: NodeId, message: unknown) => void;
      readonly unreachable: (id: NodeId) => void;
    }
  >();
  latencyMs = 1;
  getExtraLatencyMs = (_from: string, _to: string): number => 0;
  #random = 12345;
  #draws = 0;
  readonly random = {
    int: (below: number) => this.#nextRandom() % below,
    bytes: (count: number) => new Uint8Array(count).fill(++this.#draws),
  };

  #nextRandom(): number {
    this.#random = (this.#random * 1103515245 + 12345) % 2147483648;
    return this.#random;
  }

  /** Assigns the disk that the named server will start with. */
  setDisk(name: string, disk: FakeDisk): void {
    this.servers.set(name, {
      name,
      disk,
      machine: new ListMachine(),
      metrics: new RecordingMetrics(),
      node: undefined,
      failures: [],
    });
  }

  /** Delivers a raw message to a server. */
  inject(to: string, from: string, message: unknown): void {
    this.#handlers.get(to)?.handler(asNodeId(from), message);
  }

  async start(name: string, overrides: Partial<RaftOptions> = {}): Promise<RaftNode> {
    const disk = this.servers.get(name)?.disk ?? new FakeDisk();
    const machine = new ListMachine();
    const metrics = new RecordingMetrics();
    const server: TestServer = { name, disk, machine, metrics, node: undefined, failures: [] };
    this.servers.set(name, server);
    const node = await startRaft({
      id: asNodeId(name),
      storage: disk.open(),
      transport: this.#transport(name),
      machine,
      clock: this.clock,
      random: this.random,
      log: SILENT,
      metrics,
      jobs: new JobSupervisor(this.clock),
      raftMultiplier: 1,
      onDiskFailure: (error) => server.failures.push(error),
      ...overrides,
    });
    server.node = node;
    return node;
  }

  /** Starts a stopped server in a new epoch with these voters, from its whole log. */
  async recover(name: string, voters: readonly string[]): Promise<void> {
    const machine = new ListMachine();
    const { stored, appliedIndex } = await restoreRaft({
      storage: this.at(name).disk.open(),
      machine,
    });
    let configuration = stored.snapshot?.configuration;
    for (const entry of stored.entries.filter(({ index }) => index > appliedIndex)) {
      if (entry.kind === "command") machine.apply(entry.index, entry.data);
      if (entry.kind === "config") configuration = entry.configuration;
    }
    const last = stored.entries.at(-1) ?? stored.snapshot ?? LOG_START;
    const point = {
      last,
      replaces: configuration?.epoch ?? "",
      isRepeated: configuration?.recoveredAt === last.index,
      servers: voters.map(voter),
      lineage: { ancestors: [], released: [] },
    };
    const meta = planEpoch(point, this.random);
    this.setDisk(name, new FakeDisk());
    await storeEpoch({ storage: this.at(name).disk.open(), machine }, meta);
    await this.start(name);
  }

  /** Simulates kill -9: the server stops sending and writing, and its connections close. */
  kill(name: string): void {
    this.#handlers.delete(name);
    const server = this.at(name);
    const disk = Object.assign(new FakeDisk(), {
      hardState: server.disk.hardState,
      commitIndex: server.disk.commitIndex,
      entries: [...server.disk.entries],
      snapshots: [...server.disk.snapshots],
    });
    server.disk.hold();
    void server.node?.[Symbol.asyncDispose]();
    server.disk.free();

    this.servers.set(name, { ...server, disk, node: undefined });
    for (const { unreachable } of this.#handlers.values()) unreachable(asNodeId(name));
  }

  /** Starts and bootstraps the named voters, and waits for a leader. */
  static async of(...names: string[]): Promise<World> {
    const world = new World();
    for (const name of names) await world.start(name);
    const servers = names.map(
      (name): RaftConfigurationServer => ({
        id: asNodeId(name),
        address: `${name}:8300`,
        suffrage: "voter",
        name,
      }),
    );
    for (const name of names)
      await Promise.all([world.node(name).bootstrap(servers), world.clock.settle()]);
    await world.leader();
    return world;
  }

  at(name: string): TestServer {
    const server = this.servers.get(name);
    if (server === undefined) throw new Error(`No server ${name}`);
    return server;
  }

  node(name: string): RaftNode {
    const { node } = this.at(name);
    if (node === undefined) throw new Error(`${name} is down`);
    return node;
  }

  /** Runs until there is exactly one leader that all running servers agree on. */
  async leader(): Promise<string> {
    for (let ms = 0; ms < 10_000; ms += 10) {
      await this.clock.run(10);
      const running = [...this.servers.values()].filter((server) => server.node !== undefined);
      const views = new Set(running.map((server) => server.node?.status().leader?.id));
      const [leader] = views;
      if (
        views.size === 1 &&
        leader !== undefined &&
        this.at(leader).node?.status().role === "leader"
      )
        return leader;
    }
    throw new Error("no leader");
  }

  /** Runs until the promise settles. */
  async finish<T>(promise: Promise<T>, limitMs = 10_000): Promise<T> {
    let done = false;
    const watched = promise.finally(() => {
      done = true;
    });
    watched.catch(() => {}); // The caller receives any rejection when the promise is awaited below.
    for (let ms = 0; ms < limitMs; ms += 5) {
      await this.clock.settle();
      if (done) return watched;
      await this.clock.run(5);
    }
    throw new Error("promise did not settle in time");
  }

  async until(condition: () => boolean, limitMs = 10_000): Promise<void> {
    for (let ms = 0; ms < limitMs; ms += 5) {
      if (condition()) return;
      await this.clock.run(5);
    }
    throw new Error("condition was not met in time");
  }

  propose(name: string, text: string): Promise<unknown> {
    return this.node(name).propose(Buffer.from(text));
  }

  async close(): Promise<void> {
    for (const server of this.servers.values()) {
      const closed = server.node?.[Symbol.asyncDispose]();
      server.disk.free();
      await closed;
    }
  }

  #transport(name: string): RaftTransport {
    return {
      send: (to, _, message) => {
        this.sent.push({ from: name, to, message });
        if (this.cut.has(`${name}>${to}`)) return;
        this.clock.after(this.latencyMs + this.getExtraLatencyMs(name, to), () => {
          const receiver = this.#handlers.get(to);
          if (receiver === undefined) this.#handlers.get(name)?.unreachable(to);
          else if (!this.cut.has(`${name}>${to}`)) receiver.handler(asNodeId(name), message);
        });
      },
      receive: (handler, unreachable) => void this.#handlers.set(name, { handler, unreachable }),
    };
  }
}

export function voter(name: string) {
  return { id: asNodeId(name), address: `${name}:8300`, suffrage: "voter" as const, name };
}
