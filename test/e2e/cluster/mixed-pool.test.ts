import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";
import { getMemberStatuses, getSerfHealth, holdKey, isHeld } from "../../support/catalog.ts";
import { Cluster } from "../../support/cluster.ts";
import { readCounter, waitForCounterIncrease } from "../../support/metrics.ts";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement, Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findPeerProgram, PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { SERF, SerfAgent } from "../../unit/cluster/gossip/support/serf-agent.ts";

const CONSUL = findPeerProgram("usr/bin/consul");
const missing =
  findMissingNetworkRequirement() ??
  (CONSUL === undefined
    ? "the real Consul 1.8.7"
    : SERF === undefined
      ? "the real serf agent"
      : undefined);
const run = promisify(execFile);

const KEY = Buffer.alloc(32, 7).toString("base64");
/**
 * These timings are faster than the LAN defaults, so failures are detected in about three seconds.
 * Both Kvorum and Consul accept them.
 */
const SETTINGS = {
  encrypt: KEY,
  gossip_lan: {
    probe_interval: "500ms",
    probe_timeout: "250ms",
    suspicion_mult: 3,
    gossip_interval: "100ms",
  },
  performance: { raft_multiplier: 1, leave_drain_time: "100ms" },
};
const NAMES = ["s1", "s2", "s3", "k1", "c1", "c2", "f1"] as const;
type Name = (typeof NAMES)[number];
const STATUS = ["none", "alive", "leaving", "left", "failed"] as const;
/** Allows for two push/pull rounds of 30 seconds, which repair missed gossip messages. */
const TIMEOUT_MS = 100_000;

type TlsSettings = Readonly<Record<"server" | "client", Readonly<Record<string, unknown>>>>;

/** Generates certificates with `kvorum tls` and returns settings that require TLS on port 8300. */
async function createTlsSettings(cwd: string): Promise<TlsSettings> {
  await run(PROGRAM, ["tls", "ca", "create"], { cwd });
  const createSettings = async (kind: string): Promise<TlsSettings["server"]> => {
    await run(PROGRAM, ["tls", "cert", "create", `-${kind}`], { cwd });
    const own = join(cwd, `dc1-${kind}-consul-0`);
    const files = {
      ca_file: join(cwd, "consul-agent-ca.pem"),
      cert_file: `${own}.pem`,
      key_file: `${own}-key.pem`,
    };
    return {
      ...files,
      verify_incoming_rpc: true,
      verify_outgoing: true,
      verify_server_hostname: true,
    };
  };
  return { server: await createSettings("server"), client: await createSettings("client") };
}

/**
 * An encrypted LAN pool with one network namespace per member: Kvorum servers s1 to s3, Kvorum
 * client k1, Consul clients c1 and c2, and Serf agent f1 with client tags. Tests verify each change
 * from every other member.
 */
class MixedPool implements AsyncDisposable {
  readonly network = new Network(NAMES.length);
  readonly directory = createTempDirectory("mixed");
  #cluster: Cluster | undefined;
  readonly #clients = new Map<Name, ServerProcess>();
  #tls: TlsSettings | undefined;
  #serf: SerfAgent | undefined;

  async start(): Promise<void> {
    this.#tls = await createTlsSettings(this.directory);
    this.#cluster = await Cluster.form({
      servers: 3,
      places: this.network.hosts.slice(0, 3),
      directory: this.directory,
      config: { ...SETTINGS, ...this.#tls.server },
    });
    for (const name of ["k1", "c1", "c2"] as const) this.#clients.set(name, this.#client(name));
    for (const client of this.#clients.values())
      client.start([`-retry-join=${this.agent("s1").address}`]);
    const { address: host, namespace } = this.#host("f1");
    const config = join(this.directory, "f1.json");
    const tags = {
      role: "node",
      dc: "dc1",
      segment: "",
      id: randomUUID(),
      vsn: "2",
      vsn_min: "2",
      vsn_max: "3",
      build: "1.8.7:",
    };
    writeFileSync(config, JSON.stringify({ tags, encrypt_key: KEY, reconnect_interval: "2s" }));
    const args = [
      `-config-file=${config}`,
      `-snapshot=${join(this.directory, "f1.snapshot")}`,
      `-retry-join=${this.agent("s2").address}:8301`,
    ];
    this.#serf = await SerfAgent.start({
      name: "f1",
      host,
      namespace,
      directory: this.directory,
      args,
    });
  }

  get serf(): SerfAgent {
    assert(this.#serf !== undefined);
    return this.#serf;
  }

  /** Returns the named Kvorum or Consul agent. */
  agent(name: Name): ServerProcess {
    const found =
      this.#clients.get(name) ?? this.#cluster?.servers.find((server) => server.name === name);
    assert(found !== undefined, name);
    return found;
  }

  async follower(): Promise<Name> {
    const name = (await this.#cluster?.followers())?.[0]?.name;
    return NAMES.find((one) => one === name) ?? assert.fail("there is a follower");
  }

  /** Returns the status of every member, by name, as seen by the given member. */
  async getMemberView(name: Name): Promise<ReadonlyMap<string, string>> {
    if (name === "f1") return this.serf.statuses();
    return new Map(
      [...(await getMemberStatuses(this.agent(name)))].map(([member, number]) => [
        member,
        STATUS[number] ?? "",
      ]),
    );
  }

  /**
   * Waits until each member listed in `by` reports `status` for each member listed in `whom`. By
   * default, `by` is every member that is not in `whom`.
   */
  async waitForStatus(
    whom: readonly Name[],
    status: (typeof STATUS)[number],
    by: readonly Name[] = NAMES.filter((name) => !whom.includes(name)),
  ): Promise<void> {
    await Promise.all(
      by.map((observer) =>
        until(
          `${observer} sees ${whom.join(", ")} as ${status}`,
          async () => {
            const seen = await this.getMemberView(observer);
            const wrong = whom.filter((name) => seen.get(name) !== status);
            if (wrong.length > 0)
              throw new Error(wrong.map((name) => `${name} is ${seen.get(name)}`).join(", "));
            return true;
          },
          TIMEOUT_MS,
          100,
        ),
      ),
    );
  }

  /**
   * Waits until the nodes with a passing or critical `serfHealth` check in the catalog are exactly
   * the expected ones.
   */
  async waitForCatalog(wanted: {
    readonly passing: readonly Name[];
    readonly critical?: readonly Name[];
  }): Promise<void> {
    await until(
      `the catalog has ${JSON.stringify(wanted)}`,
      async () => {
        const now = await getSerfHealth(this.agent("s1"));
        const having = (status: string): string =>
          [...now]
            .flatMap(([name, has]) => (has === status ? [name] : []))
            .sort()
            .join();
        if (
          having("passing") === wanted.passing.toSorted().join() &&
          having("critical") === (wanted.critical ?? []).toSorted().join()
        )
          return true;
        throw new Error(JSON.stringify([...now]));
      },
      TIMEOUT_MS,
      100,
    );
  }

  /** Waits until a Consul client knows `count` servers. */
  async waitForKnownServers(name: Name, count: number): Promise<void> {
    await until(`${name} knows ${count} servers`, async () => {
      const self = (await this.agent(name).api.json("GET", "/v1/agent/self")) as {
        readonly Stats: { readonly consul: { readonly known_servers: string } };
      };
      return self.Stats.consul.known_servers === String(count);
    });
  }

  /** Runs a CLI command against an agent, using that agent's own binary. */
  async command(name: Name, ...args: readonly string[]): Promise<string> {
    const [command = "", ...rest] = args;
    const program = name.startsWith("c") ? (CONSUL ?? "") : PROGRAM;
    return (
      await run(program, [command, `-http-addr=http://${this.agent(name).address}:8500`, ...rest])
    ).stdout;
  }

  /** Partitions the named members from the rest in both directions. */
  partition(names: readonly Name[]): void {
    for (const one of names)
      for (const other of NAMES)
        if (!names.includes(other)) this.network.cut(NAMES.indexOf(one), NAMES.indexOf(other));
  }

  #client(name: Name): ServerProcess {
    const config = { ...SETTINGS, ...this.#tls?.client, server: false, log_level: "debug" };
    return new ServerProcess({
      program: name.startsWith("c") ? (CONSUL ?? "") : PROGRAM,
      name,
      directory: join(this.directory, name),
      config,
      ...this.#host(name),
    });
  }

  #host(name: Name): { readonly address: string; readonly namespace: string } {
    return this.network.hosts[NAMES.indexOf(name)] ?? assert.fail(name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients.values()) if (client.running) client.thaw();
    await Promise.all([
      this.#serf?.kill(),
      ...[...this.#clients.values()].map((client) => client.kill()),
    ]);
    await this.#cluster?.[Symbol.asyncDispose]();
    this.network[Symbol.dispose]();
    removeDirectory(this.directory);
  }
}

describe("a gossip pool of Kvorum, Consul and Serf agents on separate hosts", {
  timeout: 400_000,
}, () => {
  let pool: MixedPool;

  before(async () => {
    if (missing !== undefined) return;
    pool = new MixedPool();
    await pool.start();
  });
  after(() => pool?.[Symbol.asyncDispose]());

  const poolTest = (name: string, body: (t: TestContext) => Promise<void>): void =>
    void it(name, async (t) => {
      if (missing !== undefined)
        return cannotRun(t, `${missing} (mixed pools in network namespaces)`);
      try {
        await body(t);
      } finally {
        pool.network.heal();
      }
    });

  poolTest("converges with all members alive, correct roles and one gossip key", async () => {
    await pool.waitForStatus(NAMES, "alive", NAMES);
    await pool.waitForCatalog({ passing: NAMES });
    for (const name of ["k1", "c1"] as const) {
      const table = await pool.command(name, "members");
      assert.match(table, /^s1 +198\S+ +alive +server +1\.8\.7 +2 +dc1 +<all>/m, name);
      for (const client of ["k1", "c2", "f1"])
        assert.match(
          table,
          new RegExp(`^${client} +198\\S+ +alive +client +1\\.8\\.7 +2 +dc1 +<default>`, "m"),
          name,
        );
    }
    await pool.waitForKnownServers("c1", 3);
    await until("all members report the same key", async () =>
      /\[7\/7\]/.test(await pool.serf.command("keys", "-list")),
    );
  });

  poolTest(
    "detects killed Kvorum and Consul agents, which rejoin from their snapshots",
    async () => {
      const gone = ["k1", "c1"] as const;
      await holdKey(pool.agent("k1"), "held/k1");
      await Promise.all(gone.map((name) => pool.agent(name).kill()));
      await pool.waitForStatus(gone, "failed");
      await pool.waitForCatalog({
        passing: NAMES.filter((name) => !gone.some((one) => one === name)),
        critical: gone,
      });
      await until(
        "its session is invalidated",
        async () => !(await isHeld(pool.agent("s1"), "held/k1")),
      );
      for (const name of gone) pool.agent(name).start();
      await pool.waitForStatus(NAMES, "alive", NAMES);
      await pool.waitForCatalog({ passing: NAMES });
    },
  );

  poolTest(
    "marks paused agents failed, which refute it on resume without suspecting others",
    async () => {
      const paused = ["k1", "c2"] as const;
      const log = (): string => pool.agent("k1").process.log();
      const from = log().length;
      // The warning about a stall is rate-limited, so a busy machine can suppress it.
      const countStalls = () => readCounter(pool.agent("k1"), "memberlist.degraded.stall");
      const stallsBefore = await countStalls();
      for (const name of paused) pool.agent(name).freeze();
      const accused = await until("a server reports the suspicion and its accusers", async () => {
        const list = (await pool.agent("s1").api.json("GET", "/v1/agent/suspicions")) as readonly {
          readonly Node: Name;
          readonly Accusers: readonly string[];
        }[];
        return list.find(({ Node }) => paused.some((name) => name === Node));
      });
      assert.ok(
        accused.Accusers.length > 0 &&
          accused.Accusers.every((name) => !paused.some((one) => one === name)),
        JSON.stringify(accused),
      );
      await pool.waitForStatus(paused, "failed");
      for (const name of paused) pool.agent(name).thaw();
      await pool.waitForStatus(NAMES, "alive", NAMES);
      await pool.waitForCatalog({ passing: NAMES });
      assert.ok((await countStalls()) > stallsBefore, "gossip detects the stall");
      assert.doesNotMatch(
        log().slice(from),
        /Member failed.*name=(?!c2)/,
        "a paused agent does not mark other members failed",
      );
    },
  );

  poolTest("detects a partition on both sides and recovers when it heals", async () => {
    const minority = ["k1", "c1"] as const;
    const majority = NAMES.filter((name) => !minority.some((one) => one === name));
    pool.partition(minority);
    // The minority detects failures slowly: failed probes lower its local health score, which
    // lengthens its probe interval.
    const doubted = minority.map((name) =>
      until(
        `${name} sees others fail`,
        async () =>
          [...(await pool.getMemberView(name)).values()].filter((is) => is === "failed").length > 0,
      ),
    );
    await Promise.all([pool.waitForStatus(minority, "failed", majority), ...doubted]);
    await pool.waitForCatalog({ passing: majority, critical: minority });
    pool.network.heal();
    await pool.waitForStatus(NAMES, "alive", NAMES);
    await pool.waitForCatalog({ passing: NAMES });
  });

  poolTest("keeps all members and delivers events at 20% packet loss", async () => {
    pool.network.setPacketLoss(0.2);
    const ours = (["s1", "s2", "s3", "k1"] as const).map((name) => pool.agent(name));
    await waitForCounterIncrease(ours, "memberlist.probeNode", 8);
    // With 20% packet loss and about four retransmissions, a member misses one event in 40. Fire
    // five events and require at least one to arrive.
    for (let event = 0; event < 5; event++)
      await pool
        .agent("k1")
        .api.json("PUT", "/v1/event/fire/through-the-storm", { timeoutMs: 20_000 });
    for (const name of ["s1", "s2", "s3", "k1", "c1", "c2"] as const)
      await until(`${name} receives an event`, async () => {
        const events = (await pool.agent(name).api.json("GET", "/v1/event/list")) as readonly {
          readonly Name: string;
        }[];
        return events.some(({ Name }) => Name === "through-the-storm");
      });
    await until("f1 receives an event", () =>
      pool.serf.log().includes("consul:event:through-the-storm"),
    );
    pool.network.heal();
    await pool.waitForStatus(NAMES, "alive", NAMES);
    await pool.waitForCatalog({ passing: NAMES });
  });

  poolTest("distinguishes members that left from members that failed", async () => {
    const leaver = await pool.follower();
    const gone = ["k1", "c1", "f1", leaver] as const;
    const stay = NAMES.filter((name) => !gone.some((one) => one === name));
    await Promise.all([
      ...(["k1", "c1", leaver] as const).map((name) => pool.command(name, "leave")),
      pool.serf.command("leave"),
    ]);
    await pool.waitForStatus(gone, "left", stay);
    for (const name of ["k1", "c1", leaver] as const)
      assert.equal((await pool.agent(name).process.exited).code, 0, name);
    await until(
      "the members are deregistered",
      async () =>
        [...(await getSerfHealth(pool.agent(stay[0] ?? "s1"))).keys()].sort().join() ===
        stay.toSorted().join(),
    );
    await pool.waitForKnownServers("c2", 2);
  });
});
