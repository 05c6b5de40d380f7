import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { describe, it } from "node:test";
import { promisify } from "node:util";
import { parse } from "yaml";
import { markBackupDirectory } from "../../support/backup-marker.ts";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findPeerProgram } from "../../support/programs.ts";
import { SERVER_CERT, SERVER_KEY, TEST_CA_CERT } from "../../support/tls.ts";
import { until } from "../../support/until.ts";

const DIRECTORY = resolve(import.meta.dirname, "../../../packaging/prometheus");
const PROMTOOL = findPeerProgram("usr/bin/promtool");

interface RuleFile {
  readonly groups: readonly { readonly rules: readonly { alert: string; expr: string }[] }[];
}

const readFile = (name: string): string => readFileSync(join(DIRECTORY, name), "utf8");
const RULES = (parse(readFile("alerts.yml")) as RuleFile).groups.flatMap(({ rules }) => rules);

describe("the Prometheus alert rules", { timeout: 180_000 }, () => {
  it("are valid and pass their tests, which cover every alert", async (t) => {
    if (PROMTOOL === undefined) return cannotRun(t, "promtool");
    for (const args of [
      ["check", "rules", "alerts.yml"],
      ["test", "rules", "alerts.test.yml"],
    ])
      await promisify(execFile)(PROMTOOL, args, { cwd: DIRECTORY });
    const tests = readFile("alerts.test.yml");
    for (const { alert } of RULES) assert.ok(tests.includes(alert), `${alert} has no test`);
  });

  it("use only series that an agent exports", async (t) => {
    const directory = createTempDirectory("alerts");
    t.after(() => removeDirectory(directory));
    const write = (name: string, text: string): string => {
      writeFileSync(join(directory, name), text);
      return join(directory, name);
    };
    await using cluster = await Cluster.form({
      servers: 1,
      config: {
        ca_file: write("ca.pem", TEST_CA_CERT),
        cert_file: write("cert.pem", SERVER_CERT),
        key_file: write("key.pem", SERVER_KEY),
        ports: { https: 8501 },
        backup: {
          directory: markBackupDirectory(join(directory, "backups")),
          repository: join(directory, "repository"),
          password_file: write("password", "example"),
        },
        engine: "none",
        enable_process_tasks: true,
      },
    });
    const { api, address } = await cluster.leader();
    const body = JSON.stringify({
      Name: "crashing",
      TaskTemplate: {
        ContainerSpec: { Image: "process", Command: ["false"] },
        RestartPolicy: { Delay: 1e8 },
      },
    });
    await until("the service is created", async () => {
      const response = await api.request("POST", "/v1/engine/services/create", { body });
      assert.equal(response.status, 201, response.body.toString());
      return true;
    });

    await (await fetch(`http://${address}:8500/v1/changes/kv/`)).body?.cancel();
    const used = new Set(RULES.flatMap(({ expr }) => expr.match(/\bconsul_\w+/g) ?? []));
    // This series needs a volume, so the test of disaster recovery checks it.
    used.delete("consul_volume_backup_missed");
    await until("all series are exported", async () => {
      const text = String((await api.request("GET", "/v1/agent/metrics?format=prometheus")).body);
      const exported = new Set(text.match(/^\w+/gm));
      assert.deepEqual(
        [...used].filter((name) => !exported.has(name)),
        [],
      );
      assert.match(text, /^consul_service_problem\{service="crashing",code="crash-loop"\} 1$/m);
      assert.match(text, /^consul_server_has_leader 1$/m);
      return true;
    });
  });
});
