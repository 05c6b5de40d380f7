import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ApiSwarm, minimalService } from "./support.ts";

const CONTAINER = {
  Image: "idle:1",
  Isolation: "default",
  OomScoreAdj: 100,
  Healthcheck: { StartInterval: 1e9 },
  Mounts: [
    { Type: "volume", Source: "data", Target: "/d", VolumeOptions: { Subpath: "a" } },
    { Type: "tmpfs", Target: "/t", TmpfsOptions: { Options: [["exec"]] } },
  ],
  Privileges: {
    CredentialSpec: null,
    SELinuxContext: null,
    Seccomp: { Mode: "custom", Profile: "e30=" },
    AppArmor: { Mode: "default" },
    NoNewPrivileges: true,
  },
};

const withContainer = (ContainerSpec: object) =>
  minimalService("web", { TaskTemplate: { ContainerSpec } });

describe("service fields of API versions after 1.41", () => {
  it("are stored and returned without warnings", async () => {
    await using swarm = new ApiSwarm();
    const created = await swarm.requestOk("POST /services/create", withContainer(CONTAINER));
    assert.equal(created["Warnings"], undefined);
    const shown = await swarm.requestOk("GET /services/web");
    assert.deepEqual(shown["Spec"]?.["TaskTemplate"]?.["ContainerSpec"], CONTAINER);
  });

  for (const [version, expected] of [
    ["1.41", 100],
    ["1.46", undefined],
  ] as const)
    it(`treats a field omitted by a ${version} client as ${expected ? "unchanged" : "removed"}`, async () => {
      await using swarm = new ApiSwarm();
      await swarm.requestOk(
        "POST /services/create",
        withContainer({ Image: "idle:1", OomScoreAdj: 100 }),
      );
      const index = (await swarm.requestOk("GET /services/web"))["Version"]?.["Index"];
      const body = withContainer({ Image: "idle:2" });
      const { status } = await swarm.request(`POST /services/web/update?version=${index}`, body, {
        version,
      });
      assert.equal(status, 200);
      const shown = await swarm.requestOk("GET /services/web");
      assert.equal(shown["Spec"]?.["TaskTemplate"]?.["ContainerSpec"]?.["OomScoreAdj"], expected);
    });

  it("rejects a mount that has an unsupported security option", async () => {
    await using swarm = new ApiSwarm();
    const BindOptions = { ReadOnlyForceRecursive: true };
    const Mounts = [{ Type: "bind", Source: "/srv", Target: "/d", BindOptions }];
    const body = withContainer({ Image: "idle:1", Mounts });
    assert.match(await swarm.requestError("POST /services/create", body), /^400 .* not supported/);
  });
});
