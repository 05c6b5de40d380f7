import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { Api } from "../../support/api.ts";
import { QUICK_GOSSIP } from "../../support/catalog.ts";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findPeerProgram, PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const PROMETHEUS = "usr/bin/prometheus";
const SETTINGS = {
  ...QUICK_GOSSIP,
  performance: { raft_multiplier: 1, leave_drain_time: "100ms" },
};
/**
 * Prometheus publishes discovered targets every five seconds and applies them at the same interval.
 */
const TIMEOUT_MS = 90_000;

type Labels = Readonly<Record<string, string>>;

interface Target {
  readonly discoveredLabels: Labels;
  readonly scrapePool: string;
  readonly health: string;
  readonly lastError: string;
}

/** Formats a target as one line. */
function formatTarget({ discoveredLabels: labels }: Target): string {
  const {
    __meta_consul_node: node,
    __meta_consul_tags: tags,
    __meta_consul_health: health,
  } = labels;
  return `${labels["__meta_consul_service_id"]}@${node} ${tags} ${health}`;
}

/**
 * Builds a Prometheus configuration with three jobs: all services, one filtered service, and the
 * agent's metrics.
 */
function buildConfig(agent: string): string {
  const discovery = { server: `${agent}:8500`, refresh_interval: "1s" };
  const keepNone = {
    relabel_configs: [
      { action: "replace", target_label: "__scrape_interval__", replacement: "1h" },
    ],
  };
  return JSON.stringify({
    global: { scrape_interval: "1s" },
    scrape_configs: [
      { job_name: "everything", consul_sd_configs: [discovery], ...keepNone },
      {
        job_name: "chosen",
        consul_sd_configs: [
          {
            ...discovery,
            services: ["steady"],
            tags: ["blue", "eu"],
            node_meta: { rack: "r7" },
            allow_stale: false,
          },
        ],
        ...keepNone,
      },
      {
        job_name: "figures",
        metrics_path: "/v1/agent/metrics",
        params: { format: ["prometheus"] },
        static_configs: [{ targets: [`${agent}:8500`] }],
      },
    ],
  });
}

/** A server, two client agents, and a Prometheus that queries the first client. */
class PrometheusFixture implements AsyncDisposable {
  readonly agent: ServerProcess;
  readonly doomed: ServerProcess;
  readonly #directory = createTempDirectory("prometheus");
  readonly #cluster: Cluster;
  readonly #api: Api;
  #prometheus: RunningProgram | undefined;

  private constructor(cluster: Cluster, loopback: string) {
    this.#cluster = cluster;
    const client = (name: string, at: number): ServerProcess =>
      new ServerProcess({
        program: PROGRAM,
        name,
        address: `${loopback}.${at}`,
        directory: join(this.#directory, name),
        config: { ...SETTINGS, server: false, node_meta: { rack: `r${at}` } },
        flags: [`-retry-join=${cluster.servers[0]?.address}`, "-retry-interval=1s"],
      });
    this.agent = client("living", 7);
    this.doomed = client("doomed", 8);
    this.#api = new Api(`${loopback}.9`, 9090);
  }

  static async open(): Promise<PrometheusFixture> {
    const fixture = new PrometheusFixture(
      await Cluster.form({ servers: 1, config: SETTINGS }),
      await freeLoopback(),
    );
    fixture.agent.start();
    fixture.doomed.start();
    await Promise.all([fixture.agent.waitForHttp(), fixture.doomed.waitForHttp()]);
    return fixture;
  }

  startPrometheus(): void {
    const config = join(this.#directory, "prometheus.json");
    writeFileSync(config, buildConfig(this.agent.address));
    const listen = `${this.agent.address.replace(/\d+$/, "9")}:9090`;
    this.#prometheus = new RunningProgram({
      command: findPeerProgram(PROMETHEUS) ?? PROMETHEUS,
      args: [
        `--config.file=${config}`,
        `--web.listen-address=${listen}`,
        `--storage.tsdb.path=${join(this.#directory, "tsdb")}`,
      ],
      logFile: join(this.#directory, "prometheus.log"),
    });
  }

  async targets(job: string): Promise<readonly Target[]> {
    const { data } = (await this.#api.json("GET", "/api/v1/targets?state=active")) as {
      readonly data: { readonly activeTargets: readonly Target[] };
    };
    return data.activeTargets.filter(({ scrapePool }) => scrapePool === job);
  }

  /** Waits until a job has exactly the expected targets. */
  async waitForTargets(job: string, expected: readonly string[]): Promise<void> {
    let seen: readonly string[] = [];
    await until(
      `the targets of "${job}"`,
      async () => {
        seen = (await this.targets(job)).map(formatTarget).sort();
        return assert.deepEqual(seen, [...expected].sort()) === undefined;
      },
      TIMEOUT_MS,
    );
  }

  /** Evaluates a PromQL expression. */
  async value(expression: string): Promise<number> {
    const response = (await this.#api.json(
      "GET",
      `/api/v1/query?query=${encodeURIComponent(expression)}`,
    )) as {
      readonly data: { readonly result: readonly { readonly value: readonly [number, string] }[] };
    };
    return Number(response.data.result[0]?.value[1]);
  }

  log(): string {
    return this.#prometheus?.log() ?? "";
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#prometheus?.kill(), this.agent.kill(), this.doomed.kill()]);
    this.#api.close();
    await this.#cluster[Symbol.asyncDispose]();
    removeDirectory(this.#directory);
  }
}

async function register(agent: ServerProcess, service: object): Promise<void> {
  const { status, body } = await agent.api.request("PUT", "/v1/agent/service/register", {
    body: JSON.stringify(service),
  });
  assert.equal(status, 200, body.toString());
}

async function put(agent: ServerProcess, path: string): Promise<void> {
  assert.equal((await agent.api.request("PUT", path)).status, 200, path);
}

const CONSUL = "consul@s1 ,, passing";

describe("Prometheus with consul_sd_configs", { timeout: 400_000 }, () => {
  it("discovers services with tags, meta and health, tracks changes, and scrapes the agent's metrics", async (t: TestContext) => {
    if (findPeerProgram(PROMETHEUS) === undefined) {
      cannotRun(t, "prometheus 2.24.1, the last Debian build with Consul service discovery");
      return;
    }
    await using fixture = await PrometheusFixture.open();
    const { agent, doomed } = fixture;
    const steady = {
      Name: "steady",
      Port: 80,
      Address: "10.9.8.7",
      Meta: { "a-b": "c" },
      TaggedAddresses: { wan: { Address: "1.2.3.4", Port: 81 } },
    };
    await register(agent, { ...steady, Tags: ["blue", "eu"] });
    await register(agent, { Name: "sick", Port: 1, Check: { TTL: "10m", Status: "critical" } });
    await register(agent, { Name: "leaving", Port: 2 });
    await register(doomed, { Name: "orphan", Port: 3, Check: { TTL: "10m", Status: "passing" } });
    await until("the agent has joined its server", async () => {
      const { status, body } = await agent.api.request("GET", "/v1/catalog/service/orphan");
      return status === 200 && body.toString().trim() !== "[]";
    });
    fixture.startPrometheus();

    await fixture.waitForTargets("everything", [
      "steady@living ,blue,eu, passing",
      "sick@living ,, critical",
      "leaving@living ,, passing",
      "orphan@doomed ,, passing",
      CONSUL,
    ]);
    await fixture.waitForTargets("chosen", ["steady@living ,blue,eu, passing"]);
    const {
      __meta_consul_service_metadata_a_b: meta,
      __meta_consul_metadata_rack: rack,
      ...labels
    } = (await fixture.targets("chosen"))[0]?.discoveredLabels ?? {};
    assert.deepEqual([meta, rack], ["c", "r7"]);
    assert.equal(labels["__address__"], "10.9.8.7:80");
    assert.equal(labels["__meta_consul_address"], agent.address);
    assert.equal(labels["__meta_consul_dc"], "dc1");
    assert.equal(labels["__meta_consul_tagged_address_lan"], agent.address);

    await doomed.kill();
    await register(agent, { ...steady, Tags: ["blue", "us"] });
    await register(agent, { Name: "fresh", Port: 4, Tags: ["new"] });
    await put(agent, "/v1/agent/check/pass/service:sick");
    await put(agent, "/v1/agent/service/deregister/leaving");

    await fixture.waitForTargets("everything", [
      "steady@living ,blue,us, passing",
      "sick@living ,, passing",
      "fresh@living ,new, passing",
      "orphan@doomed ,, critical",
      CONSUL,
    ]);
    await fixture.waitForTargets("chosen", []);

    const [figures] = await until("the agent's metrics are scraped", async () => {
      const found = await fixture.targets("figures");
      return found[0]?.health === "up" ? found : undefined;
    });
    assert.equal(figures?.lastError, "");
    await until(
      "Prometheus has stored the agent's metrics",
      async () => (await fixture.value('count({job="figures"})')) > 20,
    );
    assert.doesNotMatch(fixture.log(), /level=(error|warn).*(consul|figures|parse)/i);
  });
});
