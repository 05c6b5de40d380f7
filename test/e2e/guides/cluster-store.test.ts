import assert from "node:assert/strict";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { until } from "../../support/until.ts";
import { buildBusyboxArchive, missingForDocker, oldEngineProgram } from "../docker/daemon.ts";
import { Lab } from "./lab.ts";

const MISSING = missingForDocker();
// Without the variable, this build sometimes connects to the store from a container's namespace.
const ENGINE = ["env", "_OVERLAY_HOST_MODE=1", oldEngineProgram(), "--userland-proxy=false"];

describe("Docker with Kvorum as its cluster store", { timeout: 400_000 }, () => {
  let lab: Lab;
  after(() => lab?.[Symbol.asyncDispose]());

  it("works as written in the guide", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    lab = new Lab(3, ENGINE);
    const image = join(lab.directory, "busybox.tar");
    await Promise.all([lab.boot(), buildBusyboxArchive(image)]);
    for (const { host } of lab.machines) await host.engine("import", image, "busybox");
    await lab.follow("docs/guides/docker-cluster-store.md");
  });

  it("assigns unique addresses to concurrent containers, also after the store is killed", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    const startContainers = (name: string): readonly Promise<string>[] =>
      lab.machines.map(({ host }) =>
        until(`a container starts on ${host.name}`, async () => {
          const id = await host.engine("run", "-d", `--net=${name}`, "busybox", "sleep", "1000");
          return host.engine(
            "inspect",
            "-f",
            `{{.NetworkSettings.Networks.${name}.IPAddress}}`,
            id,
          );
        }),
      );
    await lab.machine("node-1").run("docker network create -d overlay --subnet 10.91.0.0/24 many");
    const addresses = await Promise.all([1, 2, 3].flatMap(() => startContainers("many")));
    await Promise.all(lab.machines.map((machine) => machine.stopAgent("SIGKILL")));
    await Promise.all(lab.machines.map((machine) => machine.startAgent()));
    addresses.push(...(await Promise.all(startContainers("many"))));
    assert.equal(new Set(addresses).size, addresses.length, addresses.join(" "));
  });
});
