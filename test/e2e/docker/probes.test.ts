import assert from "node:assert/strict";
import { join } from "node:path";
import { it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { IDLE_SCRIPT, quickProbe } from "../../unit/workloads/agent/tasks/supervised.ts";
import { buildBusyboxArchive, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const WAIT_MS = 90_000;
const CONFIG = { Kind: "config", Name: "pages" };

const SERVICE = {
  Name: "web",
  TaskTemplate: {
    ContainerRestart: "always",
    Networks: [{ Target: "inner" }],
    Volumes: [{ Name: "pages", Files: [{ Path: "", Mode: 0o444, Data: CONFIG }] }],
    ContainerSpec: {
      Image: "busybox:1",
      PullPolicy: "never",
      Args: ["sh", "-c", `busybox httpd -p 8080 -h /pages; ${IDLE_SCRIPT}`],
      Mounts: [{ Type: "task", Source: "pages", Target: "/pages" }],
      Ports: [{ Name: "http", Port: 8080, Protocol: "tcp" }],
      Probes: { Readiness: quickProbe({ Http: { Port: "http", Path: "/ready" } }) },
    },
  },
};

interface HealthEntry {
  readonly Service: { readonly Port: number };
  readonly Checks: readonly { readonly Status: string }[];
}

it("updates catalog health from a readiness probe on an internal overlay network", {
  timeout: 400_000,
}, async (t) => {
  const missing = missingForEngine();
  if (missing !== undefined) return cannotRun(t, missing);
  const directory = createTempDirectory("p");
  t.after(() => removeDirectory(directory));
  using network = new Network(1);
  const [place] = network.hosts;
  assert(place !== undefined);
  await using host = new Host({
    ...place,
    name: "h1",
    directory: join(directory, "1"),
    hasEngine: true,
  });
  const image = join(directory, "busybox.tar");
  await Promise.all([buildBusyboxArchive(image), host.start()]);
  await host.engine("import", image, "busybox:1");
  await host.docker("swarm", "init", "--listen-addr", host.address);
  await host.docker("network", "create", "-d", "overlay", "--internal", "inner");
  const apply = (page: string): Promise<string> => {
    const configs = [{ Name: "pages", Entries: { [page]: btoa("ok") } }];
    const body = JSON.stringify({ configs, services: [SERVICE] });
    const url = `http://${host.address}:8500/v1/workload/apply`;
    return host.command("curl", "-sS", "--fail-with-body", "--noproxy", "*", "--json", body, url);
  };
  const untilHealth = (expected: string): Promise<boolean> =>
    until(
      `the task is ${expected}`,
      async () => {
        const response = await fetch(`http://${host.address}:8500/v1/health/service/web`);
        const [entry] = (await response.json()) as readonly HealthEntry[];
        assert.deepEqual([entry?.Service.Port, entry?.Checks.at(-1)?.Status], [8080, expected]);
        return true;
      },
      WAIT_MS,
    );

  await apply("other");
  await untilHealth("critical");
  await apply("ready");
  await untilHealth("passing");
  await host.stopAgent();
  await host.startAgent();
  await untilSucceeds("the agent accepts changes", () => apply("other"), WAIT_MS);
  await untilHealth("critical");
  await apply("ready");
  await untilHealth("passing");

  // The task has one container and no sandbox. It keeps its address when it restarts in place.
  const [first = "", ...others] = (await host.engine("ps", "-aq")).split("\n");
  assert.deepEqual(others, []);
  const getAddress = (id: string): Promise<string> =>
    host.engine("inspect", "-f", "{{.NetworkSettings.Networks.inner.IPAddress}}", id);
  const address = await getAddress(first);
  await apply("other");
  await untilHealth("critical");
  await host.engine("kill", first);
  const second = await until(
    "the container has restarted",
    async () => {
      const id = await host.engine("ps", "-q");
      return id !== "" && id !== first && id;
    },
    WAIT_MS,
  );
  assert.equal(await getAddress(second), address);
  await apply("ready");
  await untilHealth("passing");
});
