import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { getNestedField } from "../../../src/lib/util/objects.ts";
import type { ClusterOverview, ClusterProblem } from "../../../src/model/index.ts";
import { Api } from "../../support/api.ts";
import { APPS, buildDeployment, buildPodSpec, TestApi } from "../../support/kubernetes-api.ts";
import { cannotRun } from "../../support/missing.ts";
import { Network } from "../../support/network.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, missingForEngine } from "./daemon.ts";
import { Host } from "./host.ts";

const missing = missingForEngine();
const WAIT_MS = 120_000;
const LIMIT_BYTES = 32 * 2 ** 20;
/**
 * A script that runs out of memory on its first run only. The failed task is then followed by a
 * healthy one.
 */
const SCRIPT = `if mkdir /state/once; then sleep 1; echo last words; exec tail /dev/zero; fi
  echo recovered; exec sleep 1000`;

describe("a container that runs out of memory", { timeout: 600_000 }, () => {
  const directory = createTempDirectory("oom");
  let network: Network | undefined;
  let running: { readonly host: Host; readonly api: Api } | undefined;

  before(async () => {
    if (missing !== undefined) return;
    network = new Network(1);
    const place = network.hosts[0] ?? assert.fail("no host");
    const host = new Host({ ...place, name: "h1", directory: join(directory, "1") });
    running = { host, api: new Api(host.address) };
    await host.start();
    await host.command("ip", "route", "del", "default");
    const archive = join(directory, "base.tar");
    await buildBusyboxArchive(archive);
    await host.engine("import", archive, "base:1");
    await host.docker("swarm", "init", "--listen-addr", host.address);
  });

  after(async () => {
    running?.api.close();
    await running?.host[Symbol.asyncDispose]();
    network?.[Symbol.dispose]();
    removeDirectory(directory);
  });

  /** Sends a request from the host itself, because only local root may administer the swarm. */
  const request = (host: Host, path: string, ...args: readonly string[]): Promise<string> =>
    host.command(
      "curl",
      "-sS",
      "--fail-with-body",
      ...args,
      `http://${host.address}:8500/v1/${path}`,
    );

  function waitForProblem(
    host: Host,
    service: string,
    isWanted: (problem: ClusterProblem) => boolean,
  ): Promise<ClusterProblem> {
    return until(
      `the overview lists the problem of ${service}`,
      async () => {
        const overview: ClusterOverview = JSON.parse(
          await request(host, `internal/ui/overview?service=${service}`),
        );
        return overview.Problems.find(isWanted) ?? assert.fail(JSON.stringify(overview.Problems));
      },
      WAIT_MS,
    );
  }

  async function expectReport(host: Host, service: string): Promise<void> {
    const problem = await waitForProblem(
      host,
      service,
      ({ Code, Ready }) => Code === "out-of-memory" && Ready === 1,
    );
    assert.deepEqual([problem.Node, problem.MemoryBytes], ["h1", LIMIT_BYTES]);
    const query = new URLSearchParams({
      stdout: "1",
      tail: "20",
      container: problem.Container ?? "",
      previous: String(problem.PreviousRun === true),
    });
    assert.match(await request(host, `engine/tasks/${problem.TaskID}/logs?${query}`), /last words/);
    const events: readonly Readonly<Record<string, unknown>>[] = JSON.parse(
      await request(host, `agent/journal?kind=task&service=${service}`),
    );
    // The first task can be created before the node has reported its engine.
    const failures = events.filter(({ Change }) => Change !== "unschedulable");
    assert.deepEqual(
      failures.map(({ Change, TaskID, Node, Count }) => [Change, TaskID, Node, Count]),
      [["out-of-memory", problem.TaskID, "h1", 1]],
    );
  }

  function hostTest(title: string, run: (host: Host, api: Api) => Promise<void>): void {
    it(title, (t) =>
      running === undefined ? cannotRun(t, missing ?? "a host") : run(running.host, running.api),
    );
  }

  hostTest("is reported with its logs after its task was replaced", async (host, api) => {
    await host.docker(
      ...["service", "create", "-d", "--no-resolve-image", "--name", "plain"],
      ...[
        `--limit-memory=${LIMIT_BYTES}`,
        "--mount=src=plain,dst=/state",
        "base:1",
        "sh",
        "-c",
        SCRIPT,
      ],
    );
    await expectReport(host, "plain");
    for (const path of ["internal/ui/overview", "agent/journal?kind=task"]) {
      const { status, body } = await api.request("GET", `/v1/${path}`);
      assert.equal(status, 200);
      assert.doesNotMatch(String(body), /out-of-memory/, "a remote caller is no administrator");
    }
  });

  hostTest(
    "is reported with its logs for a Compose service with a restart policy",
    async (host) => {
      const app = {
        image: "base:1",
        pull_policy: "never",
        command: ["sh", "-c", SCRIPT],
        restart: "always",
        mem_limit: LIMIT_BYTES,
        volumes: ["state:/state"],
      };
      const file = join(directory, "compose.yaml");
      writeFileSync(
        file,
        JSON.stringify({ name: "shop", services: { app }, volumes: { state: {} } }),
      );
      const address = `KVORUM_HTTP_ADDR=${host.address}:8500`;
      await host.command("env", address, PROGRAM, "compose", "-f", file, "up", "-d");
      await expectReport(host, "shop_app");
    },
  );

  hostTest("is reported with its logs after it restarted within its pod", async (host) => {
    const credentials: unknown = JSON.parse(
      await request(host, "kubernetes/credentials", "-XPUT", "-d{}"),
    );
    const read = (key: string): string => String(getNestedField(credentials, key));
    await using kubernetes = TestApi.connect(
      read("Server"),
      read("CertificateAuthority"),
      read("Token"),
    );
    const container = {
      image: "base:1",
      command: ["sh", "-c", SCRIPT],
      resources: { limits: { memory: String(LIMIT_BYTES) } },
      volumeMounts: [{ name: "state", mountPath: "/state" }],
    };
    const pod = buildPodSpec(container, { volumes: [{ name: "state", emptyDir: {} }] });
    await until("the Deployment is created", () =>
      kubernetes.create(`${APPS}/deployments`, buildDeployment("pod", pod)),
    );
    await expectReport(host, "pod");
  });

  hostTest("is told apart from a missing image and a failing health check", async (host) => {
    const create = ["service", "create", "-d", "--no-resolve-image", "--name"];
    await host.docker(...create, "absent", "127.0.0.1:1/absent:1");
    const check = ["--health-cmd=false", "--health-interval=200ms", "--stop-grace-period=1s"];
    await host.docker(...create, "sick", ...check, "base:1", "sleep", "1000");
    await waitForProblem(host, "absent", ({ Code }) => Code === "image-pull-failed");
    await waitForProblem(host, "sick", ({ Code }) => Code === "task-unhealthy");
  });
});
