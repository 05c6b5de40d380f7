import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { inNamespace } from "../../support/in-namespace.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findPeerProgram } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

const PROMETHEUS = findPeerProgram("usr/bin/prometheus") ?? "prometheus";
const PROMETHEUS_ADDRESS = "127.0.0.1:9090";
const DASHBOARD = resolve(import.meta.dirname, "../../../packaging/prometheus/dashboard.json");

interface Dashboard {
  readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[];
}

function startPrometheus(directory: string, target: string): RunningProgram {
  const job = {
    job_name: "dc1",
    scrape_interval: "1s",
    metrics_path: "/v1/agent/metrics",
    params: { format: ["prometheus"] },
    static_configs: [{ targets: [target] }],
  };
  const config = join(directory, "prometheus.json");
  writeFileSync(config, JSON.stringify({ scrape_configs: [job] }));
  return new RunningProgram({
    command: PROMETHEUS,
    args: [
      `--config.file=${config}`,
      `--web.listen-address=${PROMETHEUS_ADDRESS}`,
      `--storage.tsdb.path=${join(directory, "tsdb")}`,
    ],
    logFile: join(directory, "prometheus.log"),
  });
}

async function waitForSamples(expression: string): Promise<void> {
  const query = expression.replaceAll("$job", "dc1").replaceAll("$__rate_interval", "1m");
  await until(`${query} has samples`, async () => {
    const response = await fetch(
      `http://${PROMETHEUS_ADDRESS}/api/v1/query?${new URLSearchParams({ query })}`,
    );
    assert.match(await response.text(), /"value":/);
    return true;
  });
}

inNamespace("the Grafana dashboard", { file: import.meta.url, tools: [PROMETHEUS] }, () => {
  it("gets samples from Prometheus for every query", async (t) => {
    const directory = createTempDirectory("dashboard");
    await using cluster = await Cluster.form({ servers: 1 });
    const { api, address } = await cluster.leader();
    const prometheus = startPrometheus(directory, `${address}:8500`);
    t.after(async () => {
      await prometheus.kill();
      removeDirectory(directory);
    });
    const put = async (path: string, value = ""): Promise<void> => {
      const { status, body } = await api.request("PUT", `/v1/${path}`, {
        body: value,
      });
      assert.equal(status, 200, `${body}`);
    };
    await put("kv-history/rule/app/?max-bytes=65536");
    for (let write = 0; write < 6; write++)
      await put("kv/app/a?expires-after=1h", `${write}`.repeat(30_000));
    const stream = await fetch(`http://${address}:8500/v1/changes/kv/app/`);

    const { panels }: Dashboard = JSON.parse(readFileSync(DASHBOARD, "utf8"));
    for (const { expr } of panels.flatMap(({ targets }) => targets)) await waitForSamples(expr);
    for (const fact of [
      "changes_streams == 1",
      "changes_resets == 1",
      "kv_expiry_keys == 1",
      "kv_history_size_bytes > 30000",
      "kv_history_evicted > 0",
    ])
      await waitForSamples(`consul_${fact}`);
    await stream.body?.cancel();
    await waitForSamples("consul_changes_streams == 0 and consul_changes_failures == 0");
  });
});
