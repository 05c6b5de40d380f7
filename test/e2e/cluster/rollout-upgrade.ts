import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";
import type { Pod } from "../../../src/model/kubernetes/index.ts";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { type OldBuild, oldProgram } from "../../support/old-builds.ts";
import { createTempDirectory, isAlive, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { cli } from "./upgrade-support.ts";

const KUBECTL = findCurrentProgram("kubectl");
/** Ends with the test, because a process task outlives its agent. */
const COMMAND = ["/usr/bin/tail", "-f", "/dev/null", `--pid=${process.pid}`];

interface Task {
  readonly Status: { readonly State: string; readonly ContainerStatus?: { readonly PID: number } };
}

/** Returns a Deployment of two processes. Those of the release `bad` never become ready. */
function buildDeployment(release: "good" | "bad"): object {
  const probe = release === "bad" && { readinessProbe: { exec: { command: ["/bin/false"] } } };
  const containers = [{ name: "web", image: "process", command: COMMAND, ...probe }];
  const template = { metadata: { labels: { app: "web", release } }, spec: { containers } };
  const spec = { replicas: 2, selector: { matchLabels: { app: "web" } }, template };
  return { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "web" }, spec };
}

/** Declares the test of an upgrade from an earlier release during a rollout. */
export function defineRolloutUpgradeTest(build: OldBuild): void {
  it(`a stuck and paused rollout of ${build} keeps its processes and revisions through an upgrade`, async (t) => {
    if (KUBECTL === undefined) return cannotRun(t, "kubectl (rollout upgrade)");
    const program = await oldProgram(t, build);
    if (program === undefined) return;
    const directory = createTempDirectory("rollout");
    t.after(() => removeDirectory(directory));
    const config = { enable_process_tasks: true, engine: "none" };
    await using cluster = await Cluster.form({ servers: 1, program, config });
    const server = await cluster.leader();
    const env = { HOME: directory, KUBECONFIG: join(directory, "config") };
    writeFileSync(
      env.KUBECONFIG,
      await until("a kubeconfig", () => cli(program, server, "kubeconfig")),
    );
    const kubectl = async (command: string): Promise<string> =>
      (await promisify(execFile)(KUBECTL, command.split(" "), { env })).stdout;
    const listGoodPods = async (): Promise<readonly Pod[]> =>
      JSON.parse(await kubectl("get pods -l release=good -o json")).items;
    const waitForProcesses = (count: number): Promise<readonly number[]> =>
      until(`${count} processes run`, async () => {
        const tasks = (await server.api.json("GET", "/v1/engine/tasks")) as readonly Task[];
        // The Engine API shows an unready task as starting.
        const live = tasks.filter(({ Status }) => ["starting", "running"].includes(Status.State));
        const pids = live.flatMap(({ Status }) => Status.ContainerStatus?.PID || []);
        return pids.length === count && pids;
      });
    const deploy = async (release: "good" | "bad"): Promise<void> => {
      const file = join(directory, "web.json");
      writeFileSync(file, JSON.stringify(buildDeployment(release)));
      await until("the manifest is accepted", () => kubectl(`apply --validate=false -f ${file}`));
    };
    await deploy("good");
    await kubectl("rollout status deployment/web --timeout=120s");
    await deploy("bad");
    const pids = await waitForProcesses(3);
    await kubectl("rollout pause deployment/web");

    await server.stop();
    server.executable = PROGRAM;
    server.start(["-bootstrap-expect=1"]);
    const [released] = await until("the pods are listed", listGoodPods);
    const pod = `pod/${released?.metadata.name}`;
    await until("the pod is relabeled", () => kubectl(`label ${pod} app-`));
    await waitForProcesses(4);
    await until("the old revision replaces it", async () => (await listGoodPods()).length === 3);
    assert.deepEqual(pids.map(isAlive), [true, true, true]);

    await kubectl(`patch ${pod} -p {"spec":{"activeDeadlineSeconds":1}}`);
    await until("the released pod ends", () => pids.filter(isAlive).length === 2);
  });
}
