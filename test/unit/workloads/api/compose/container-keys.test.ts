import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  EXPOSED_PORTS_LABEL,
  getTmpfsOptions,
  needsContainerSupervisor,
  parseExposedPorts,
} from "../../../../../src/model/workload/index.ts";
import { formatProject } from "../../../../../src/workloads/api/compose/index.ts";
import { app, getContainer, getErrors, getSpec, getWarnings, readCompose } from "./support.ts";

describe("keys of a container", () => {
  it("applies tmpfs options, of which the last wins, and warns about unknown ones", async () => {
    const tmpfs = ["/t:uid=1000,mode=700", "/x:noexec,exec,size=10%", "/n:exec,noexec,bind"];
    const workload = await readCompose(app(`tmpfs: ${JSON.stringify(tmpfs)}`));
    const container = getContainer(workload);
    assert.deepEqual(
      container.Mounts?.map((mount) => [mount.TmpfsOptions, getTmpfsOptions(container, mount)]),
      [
        [{ Mode: 0o700 }, ["uid=1000"]],
        [undefined, ["exec", "size=10%"]],
        [undefined, []],
      ],
    );
    assert.match(getWarnings(workload), /^[^\n]*ignoring the option bind of \/n$/);
  });

  it("refuses an exposed port that is not a port", async () => {
    await assert.rejects(readCompose(app('expose: ["80:80"]')), /must be PORT.*not "80:80"/);
  });

  it("neither warns nor changes the task for keys that behave as under docker compose", async () => {
    const workload = await readCompose(
      app(
        'expose: [80, "53-54/udp"]',
        "develop: { watch: [{ path: ., action: rebuild }] }",
        "runtime: runc",
        "ipc: shareable",
        "oom_kill_disable: false",
        "tmpfs: /t:rw,noexec,nosuid",
      ),
    );
    const { TaskTemplate, Labels } = getSpec(workload);
    assert.equal(getWarnings(workload), "");
    assert.deepEqual(TaskTemplate, getSpec(await readCompose(app("tmpfs: /t"))).TaskTemplate);
    const exposed = parseExposedPorts(Labels[EXPOSED_PORTS_LABEL] ?? "");
    assert.deepEqual(exposed, ["80/tcp", "53/udp", "54/udp"]);
    assert.match(formatProject(workload.project, "yaml"), /action: rebuild/);
  });
});

describe("network_mode: service:NAME", () => {
  const createFile = (sidecar: object, vpn: object = {}): string =>
    JSON.stringify({
      services: {
        vpn: { image: "vpn", ...vpn },
        app: { image: "app", network_mode: "service:vpn", ...sidecar },
        helper: { image: "helper", network_mode: "service:app" },
      },
    });

  it("makes a sidecar depend on the owner of the network, which publishes its ports", async () => {
    const file = createFile({ ports: ["81:80"], container_name: "qb" }, { cap_add: ["net_admin"] });
    const workload = await readCompose(file);
    const [vpn, sidecar] = [getSpec(workload, "vpn"), getSpec(workload)];
    assert.deepEqual(sidecar.TaskTemplate.NetworkOwner, {
      Service: "shop_vpn",
      Aliases: ["app", "qb"],
    });
    assert.equal(getSpec(workload, "helper").TaskTemplate.NetworkOwner?.Service, "shop_vpn");
    assert.deepEqual(sidecar.DependsOn, [{ Service: "shop_vpn", Condition: "started" }]);
    assert.deepEqual([sidecar.EndpointSpec, vpn.EndpointSpec?.Ports?.length], [{}, 1]);
    const Volumes = [{ Name: "volume-0", Persistent: { Name: "shop_data" } }];
    assert.equal(needsContainerSupervisor({ ...vpn.TaskTemplate, Volumes }), false);
    assert.match(formatProject(workload.project, "yaml"), /network_mode: service:vpn/);
  });

  it("leaves the tasks of an owner that cannot change routes as they are", async () => {
    const alone = await readCompose("services: { vpn: { image: vpn } }");
    const shared = await readCompose(createFile({}));
    assert.deepEqual(getSpec(shared, "vpn").TaskTemplate, getSpec(alone, "vpn").TaskTemplate);
  });

  it("refuses an unknown owner, a cycle and settings that belong to the owner", async () => {
    for (const [sidecar, message] of [
      [{ network_mode: "service:vnp" }, /the service "vnp" is not defined/],
      [{ network_mode: "service:helper" }, /dependency cycle/],
      [{ networks: ["default"] }, /cannot be combined with networks/],
      [{ dns: "1.1.1.1" }, /shares the network of vpn, so set it there/],
    ] as const)
      assert.match(await getErrors(readCompose(createFile(sidecar))), message);
  });
});
