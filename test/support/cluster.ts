import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { freeLoopback } from "./addresses.ts";
import { verifyReplicas } from "./final-verification.ts";
import { createTempDirectory, removeDirectory } from "./processes.ts";
import { getProgramFamily, PROGRAM } from "./programs.ts";
import { ServerProcess } from "./server-process.ts";
import { until } from "./until.ts";

/**
 * Gives elections a timeout of 1.5 to 3 s. With a multiplier of 1, a pause of half a second or a
 * sync of one second deposes the leader, and both happen on a busy machine.
 */
export const RAFT_MULTIPLIER = 3;

export interface ClusterOptions {
  readonly servers: number;
  readonly program?: string;
  /** Prefix of the server names. Defaults to `s`, giving `s1`, `s2` and so on. */
  readonly prefix?: string;
  readonly config?: Readonly<Record<string, unknown>>;
  /** Address and network namespace of each server. Defaults to loopback addresses. */
  readonly places?: readonly { readonly address: string; readonly namespace: string | undefined }[];
  /** Parent of the servers' directories. Defaults to a temporary directory. */
  readonly directory?: string;
  /** Directory overrides for individual servers. They are removed on disposal. */
  readonly disks?: readonly (string | undefined)[];
}

/** Several servers that form one cluster. Disposal verifies their data, and then kills them. */
export class Cluster implements AsyncDisposable {
  readonly servers: readonly ServerProcess[];
  readonly #program: string;
  readonly #ownedDirectories: readonly string[];

  private constructor(
    servers: readonly ServerProcess[],
    program: string,
    ownedDirectories: readonly string[],
  ) {
    this.servers = servers;
    this.#program = program;
    this.#ownedDirectories = ownedDirectories;
  }

  /** Creates the servers without starting them. */
  static async plan(options: ClusterOptions): Promise<Cluster> {
    const program = options.program ?? PROGRAM;
    const directory = options.directory ?? createTempDirectory("cluster");
    mkdirSync(directory, { recursive: true });
    const loopback = options.places === undefined ? await freeLoopback() : "";
    const prefix = options.prefix ?? "s";
    const servers = Array.from({ length: options.servers }, (_, at) => {
      const own = options.disks?.[at] ?? join(directory, `${prefix}${at + 1}`);
      mkdirSync(own, { recursive: true });
      const place = options.places?.[at] ?? {
        address: `${loopback}.${at + 1}`,
        namespace: undefined,
      };
      const config = {
        performance: { raft_multiplier: options.servers === 1 ? 1 : RAFT_MULTIPLIER },
        autopilot: { server_stabilization_time: "100ms" },
        ...options.config,
      };
      return new ServerProcess({
        program,
        name: `${prefix}${at + 1}`,
        directory: own,
        config,
        ...place,
      });
    });
    const owned = [
      ...(options.directory === undefined ? [directory] : []),
      ...(options.disks ?? []).filter((disk) => disk !== undefined),
    ];
    return new Cluster(servers, program, owned);
  }

  /**
   * Creates and starts the servers. Resolves once all are voters and the first write has succeeded.
   */
  static async form(options: ClusterOptions): Promise<Cluster> {
    const cluster = await Cluster.plan(options);
    try {
      await cluster.#join();
      return cluster;
    } catch (error) {
      const logs = cluster.servers
        .map((server) => `--- ${server.name}\n${server.logTail()}`)
        .join("\n");
      await cluster[Symbol.asyncDispose]();
      throw new Error(`Cannot form a cluster of ${options.servers}\n${logs}`, { cause: error });
    }
  }

  async #join(): Promise<void> {
    const [first, ...others] = this.servers;
    if (first === undefined) throw new Error("A cluster has at least one server");
    const flags = [
      `-bootstrap-expect=${this.servers.length}`,
      ...this.servers.map(({ address }) => `-retry-join=${address}`),
    ];
    first.start(flags);
    // Wait for the first server, because a Consul server that finds no peer waits 30 s before
    // retrying.
    if (getProgramFamily(this.#program) === "consul") await first.waitForHttp();
    for (const server of others) server.start(flags);
    await this.waitForVoters();
    const leader = await this.leader();
    await until("the first write", () => leader.api.put("formed", "yes"));
  }

  /** Resolves when every running server knows of one leader and all are voters. */
  async waitForVoters(timeoutMs = 60_000): Promise<void> {
    const leader = await this.leader(timeoutMs);
    await until(
      "all servers are voters",
      async () => (await getVoterIds(leader)).length === this.servers.length,
      timeoutMs,
    );
    for (const server of this.servers)
      if (server.running)
        // The leader lists a voter before the others know of it. They need that for an election.
        await until(
          `${server.name} knows the leader and the voters`,
          async () =>
            (await server.api.leader()) !== "" &&
            (await getVoterIds(server, "?stale")).length === this.servers.length,
          timeoutMs,
        );
  }

  /** Adds a server back to the cluster after it has lost its data. */
  async add(server: ServerProcess): Promise<void> {
    await addVoter(await this.leader(), server);
  }

  get running(): readonly ServerProcess[] {
    return this.servers.filter((server) => server.running);
  }

  /**
   * Waits until a majority of the running servers report the same leader and that server also
   * considers itself the leader.
   */
  leader(timeoutMs = 60_000): Promise<ServerProcess> {
    return this.#leaderAmong(this.running, timeoutMs);
  }

  async followers(): Promise<readonly ServerProcess[]> {
    const leader = await this.leader();
    return this.running.filter((server) => server !== leader);
  }

  #leaderAmong(queried: readonly ServerProcess[], timeoutMs = 60_000): Promise<ServerProcess> {
    return until(
      "a majority agrees on a leader",
      async () => {
        const leaders = await Promise.all(
          queried.map((server) => server.api.leader().catch(() => "")),
        );
        const named = this.servers.find(
          (server) =>
            server.running &&
            leaders.filter((address) => address === server.serverAddress).length * 2 >
              queried.length,
        );
        return named !== undefined && leaders[queried.indexOf(named)] === named.serverAddress
          ? named
          : undefined;
      },
      timeoutMs,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const server of this.servers) if (server.running) server.thaw();
    try {
      await verifyReplicas(this.servers);
    } finally {
      await Promise.all(this.servers.map((server) => server.kill()));
      for (const directory of this.#ownedDirectories) removeDirectory(directory);
    }
  }
}

/** Returns the IDs of the voters in the Raft configuration of `server`. */
export async function getVoterIds(server: ServerProcess, query = ""): Promise<readonly string[]> {
  const response = (await server.api.json("GET", `/v1/operator/raft/configuration${query}`)) as {
    readonly Servers: readonly { readonly ID: string; readonly Voter: boolean }[];
  };
  return response.Servers.filter((one) => one.Voter).map((one) => one.ID);
}

/**
 * Asks the existing server `by` to add a new server to the cluster. The new server must be running
 * with an empty Raft log, and becomes a voter after catching up.
 */
async function addServer(by: ServerProcess, joining: ServerProcess): Promise<void> {
  await until(`${joining.name} is added to the cluster`, async () => {
    const response = await by.api.request(
      "PUT",
      `/v1/operator/kvorum/server?address=${joining.serverAddress}`,
    );
    if (response.status !== 200) throw new Error(`${response.status} ${response.body.toString()}`);
    return true;
  });
}

/** Adds a server to the cluster and waits until it is a voter. */
export async function addVoter(by: ServerProcess, joining: ServerProcess): Promise<void> {
  const before = (await getVoterIds(by)).length;
  await addServer(by, joining);
  await until(
    `${joining.name} is a voter`,
    async () => (await getVoterIds(by)).length > before,
    60_000,
  );
}
