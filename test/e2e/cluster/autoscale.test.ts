// Tests autoscaling with processes that use real CPU time. The tests run in an isolated network
// namespace.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { type Agent, loadConfig, startAgent } from "../../../src/index.ts";
import { inNamespace } from "../../support/in-namespace.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { kvorum } from "../../unit/cli/support.ts";

const KUBECTL = findCurrentProgram("kubectl") ?? "kubectl";
const TIMEOUT_MS = 120_000;

function waitForOutput(pattern: RegExp, read: () => Promise<string>): Promise<boolean> {
  const matches = async (): Promise<boolean> => {
    assert.match(await read(), pattern);
    return true;
  };
  return until(`output that matches ${pattern}`, matches, TIMEOUT_MS, 1000);
}

inNamespace("autoscales under real load", { file: import.meta.url, tools: [KUBECTL] }, () => {
  describe("autoscaling", { concurrency: 2 }, () => {
    const directory = createTempDirectory("autoscale");
    let agent: Agent | undefined;
    before(async () => {
      const settings = { engine: "none", enable_process_tasks: true };
      agent = await startAgent({ config: await loadConfig({ dev: true, settings }) });
    });
    after(async () => {
      await agent?.[Symbol.asyncDispose]();
      removeDirectory(directory);
    });

    const run = async (...args: readonly string[]): Promise<string> => {
      const env = { KVORUM_HTTP_ADDR: agent?.httpAddress ?? "" };
      const { code, out, err } = await kvorum(args, { env });
      assert.equal(code, 0, out + err);
      return out;
    };
    const writeFile = (name: string, text: string): string => {
      const path = join(directory, name);
      writeFileSync(path, text, { mode: 0o600 });
      return path;
    };
    /** Returns a command that runs a busy loop for as long as the file exists. */
    const spinWhile = (file: string): readonly string[] => [
      "sh",
      "-c",
      `while [ -e ${file} ]; do :; done; exec sleep 1000`,
    ];

    it("scales a Compose service up and down, and keeps its replica count across a redeploy", async () => {
      const load = writeFile("compose-load", "");
      const labels = {
        "kvorum.autoscale.max": "2",
        "kvorum.autoscale.cpu": "10m",
        "kvorum.autoscale.window": "20s",
      };
      const web = { image: "process", command: spinWhile(load), deploy: { replicas: 1, labels } };
      const file = writeFile("compose.yaml", JSON.stringify({ name: "shop", services: { web } }));
      const why = (): Promise<string> => run("why", "shop_web");
      await run("compose", "-f", file, "up", "-d");
      await waitForOutput(/2 of 2 replicas run\n.*\n +Scaled from 1 to 2, .*CPU is at/, why);
      assert.match(await run("compose", "-f", file, "up", "-d"), /shop_web is up to date/);
      assert.match(await why(), /2 of 2 replicas run/);
      rmSync(load);
      await waitForOutput(/1 of 1 replica runs\n.*\n +Scaled from 2 to 1/, why);
    });

    it("scales a Deployment up and down after kubectl autoscale", async () => {
      const env = { HOME: directory, KUBECONFIG: writeFile("kubeconfig", await run("kubeconfig")) };
      const kubectl = async (line: string, ...more: readonly string[]): Promise<string> => {
        const args = [...line.split(" "), ...more];
        const { stdout, stderr } = await promisify(execFile)(KUBECTL, args, { env });
        assert.equal(stderr, "");
        return stdout;
      };
      const load = writeFile("kubernetes-load", "");
      await kubectl("create deployment api --image=process --", ...spinWhile(load));
      await kubectl("set resources deployment api --requests=cpu=20m");
      await kubectl("autoscale deployment api --max=2 --cpu=50%");
      const behavior = { scaleDown: { stabilizationWindowSeconds: 0 } };
      await kubectl("patch hpa api -p", JSON.stringify({ spec: { behavior } }));

      const list = (): Promise<string> => kubectl("get hpa");
      await waitForOutput(/api +Deployment\/api +cpu: \d+%\/50% +1 +2 +2 /, list);
      const description = await kubectl("describe hpa api");
      assert.match(description, /percentage of request\): +\d+% \(\d+m?\) \/ 50%/);
      assert.match(description, /ScalingActive +True +ValidMetricFound/);
      assert.match(description, /SuccessfulRescale .* New size: 2; reason: CPU is at/);
      const v1 = await kubectl("get horizontalpodautoscalers.v1.autoscaling api -o yaml");
      assert.match(v1, /currentCPUUtilizationPercentage: \d+/);
      assert.match(await run("why", "api"), /Autoscaling \(1 to 2\)/);

      const target = { type: "AverageValue", averageValue: "1Gi" };
      const containerResource = { name: "memory", container: "process", target };
      const value = { type: "ContainerResource", containerResource };
      const patch = [{ op: "add", path: "/spec/metrics/-", value }];
      await kubectl("patch hpa api --type=json -p", JSON.stringify(patch));
      rmSync(load);
      await waitForOutput(/cpu: 0%\/50%, memory: \d+[KM]i\/1Gi +1 +2 +1 /, list);
      await waitForOutput(/^api +1\/1 /m, () => kubectl("get deployment api"));
    });
  });
});
