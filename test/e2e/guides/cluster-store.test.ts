import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { until } from "../../support/until.ts";
import { missingForDocker } from "../docker/daemon.ts";
import { CLUSTER_STORE_ENGINE, followClusterStoreGuide } from "./cluster-store.ts";
import { Lab } from "./lab.ts";

const MISSING = missingForDocker();

describe("Docker with Kvorum as its cluster store", { timeout: 400_000 }, () => {
  let lab: Lab;
  after(() => lab?.[Symbol.asyncDispose]());

  it("works as written in the guide", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    lab = new Lab(3, CLUSTER_STORE_ENGINE);
    await followClusterStoreGuide(lab);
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
