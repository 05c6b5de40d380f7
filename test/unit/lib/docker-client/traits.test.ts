import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, type TestContext } from "node:test";
import {
  DockerClient,
  parseDockerHost,
  readEngineTraits,
} from "../../../../src/lib/docker-client/index.ts";
import { realClock } from "../../../../src/lib/platform/index.ts";
import {
  VolumeWorkerLauncher,
  type VolumeWorkerOptions,
} from "../../../../src/workloads/agent/transfer/volume-workers.ts";

/** Connects to an engine that reveals `info` only at its newest API version. */
async function connect(t: TestContext, info: object, headers = {}): Promise<DockerClient> {
  const server = createServer(({ url }, response) =>
    response
      .writeHead(200, { "Api-Version": "1.52", Connection: "close", ...headers })
      .end(JSON.stringify(url === "/v1.52/info" ? info : {})),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return new DockerClient(parseDockerHost(`tcp://127.0.0.1:${port}`), realClock);
}

const rootless = (ServerVersion: string) => ({ ServerVersion, SecurityOptions: ["name=rootless"] });

describe("the traits of an engine", () => {
  for (const [setup, info, expected, headers] of [
    ["iptables", { FirewallBackend: { Driver: "iptables" } }, "classic"],
    [
      "containerd",
      { DriverStatus: [["driver-type", "io.containerd.snapshotter.v1"]] },
      "containerd",
    ],
    ["nftables", { FirewallBackend: { Driver: "nftables+firewalld" } }, "classic kernelForwarding"],
    ["rootless Docker 29.4", rootless("29.4.1"), "classic overlay hostNetwork"],
    ["rootless Docker 29.10", rootless("29.10.0"), "classic overlay"],
    ["Podman", rootless("5.8.2"), "podman overlay kernelForwarding", { "Libpod-Api-Version": "5" }],
  ] as const)
    it(`name the image store and the unsupported features with ${setup}`, async (t) => {
      const { imageStore, unsupported } = await readEngineTraits(await connect(t, info, headers));
      const features = Object.entries(unsupported).flatMap(([name, why]) => (why ? name : []));
      assert.equal([imageStore, ...features].join(" "), expected);
    });

  it("refuse the export of a volume if no container can listen on the node's address", async (t) => {
    const options = { engine: await connect(t, rootless("28.5.2")), node: { name: "h1" } };
    const launcher = new VolumeWorkerLauncher(options as VolumeWorkerOptions);
    await assert.rejects(
      launcher.readArchive("data", () => assert.fail(), t.signal),
      /h1: cannot copy a volume: rootless Docker before 29\.5/,
    );
  });
});
