import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ServiceRow, TaskSpec, VolumeRow } from "../../../../../src/model/workload/index.ts";
import { planComposeUp, translateProject } from "../../../../../src/workloads/api/compose/index.ts";
import { planCleanup } from "../../../../../src/workloads/api/compose/plan.ts";
import { haveSameWorkload } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { app, getContainer, getSpec, getWarnings, readCompose, readStack } from "./support.ts";

const EMPTY = {
  networks: [],
  secrets: [],
  configs: [],
  volumes: [],
  services: [],
  routes: [],
  tasks: [],
};
const CLUSTER = { current: EMPTY, localNode: { id: "n1", name: "h1" }, nodeCount: 3 };

describe("a sidecar's replicas", () => {
  const yaml = `${app()}  side: { image: idle:1, network_mode: "service:app" }\n  other: { image: idle:1 }`;
  /** Returns the warnings of `compose scale` on a project that runs one replica of each service. */
  const scale = async (counts: Readonly<Record<string, number>>): Promise<string> => {
    const rows = (await readCompose(yaml)).services.map(({ spec }) => ({ spec }) as ServiceRow);
    const options = { services: Object.keys(counts), scale: new Map(Object.entries(counts)) };
    const workload = await translateProject((await readCompose(yaml)).project, options);
    return getWarnings(planComposeUp(workload, { current: { ...EMPTY, services: rows } }));
  };

  it("cause a warning with the command to run if their number differs from the owner's", async () => {
    assert.match(await scale({ app: 2 }), /side is scaled to 1 .* refused.* scale app=2 side=2,/);
    assert.match(await scale({ side: 3 }), /same ports.* scale app=3 side=3,/);
  });

  it("cause no warning if they match the owner's, or if there are none", async () => {
    assert.equal(await scale({ app: 2, side: 2 }), "");
    assert.equal(await scale({ app: 2, side: 0 }), "");
    assert.equal(await scale({ other: 2 }), "");
  });
});

describe("translation", () => {
  it("creates the project's secret that a route label names, and keeps it while in use [slow]", async () => {
    const yaml = `${app("deploy: { labels: { kvorum.route: 'a.test:80', kvorum.route.tls: tls } }")}secrets: { tls: { file: tls.pem } }`;
    const read = (pem: string) => readCompose({ "compose.yaml": yaml, "tls.pem": pem });
    const [old, renewed] = [await read("old"), await read("renewed")];
    const spec = getSpec(renewed);
    assert.equal(spec.Labels["kvorum.route.tls"], renewed.secrets[0]?.spec.Name);
    const Owner = { FrontEnd: "compose", Kind: "project", Name: "shop" } as const;
    const secrets = [...old.secrets, ...renewed.secrets].map((secret, at) => ({
      ...{ id: `s${at}`, createIndex: 1, modifyIndex: 1, createdAt: 0, updatedAt: 0 },
      spec: { ...secret.spec, Namespace: "shop", Owner },
    }));
    const { remove } = planCleanup("shop", {
      ...EMPTY,
      secrets,
      services: [{ ...({ spec } as ServiceRow), versions: [] }],
    });
    assert.deepEqual(
      remove?.map(({ name }) => name),
      [old.secrets[0]?.spec.Name],
    );
  });

  for (const [line, order] of [
    ["ports: ['80:80']", "start-first"],
    ["volumes: ['/var/run/docker.sock:/s', '/etc:/e:ro', /anonymous]", "start-first"],
    ["volumes: ['data:/data']", "stop-first"],
    ["volumes: ['/data:/data']", "stop-first"],
    ["ports: [{ target: 80, published: 80, mode: host }]", "stop-first"],
    ["network_mode: host", "stop-first"],
    ["deploy: { update_config: { order: stop-first } }", "stop-first"],
  ] as const)
    it(`uses the ${order} update order for a service with ${line}`, async () => {
      const { UpdateConfig } = getSpec(await readCompose(`${app(line)}volumes: { data: }`));
      assert.equal(UpdateConfig?.Order ?? "stop-first", order);
    });

  for (const read of [readCompose, readStack]) {
    it(`applies network_mode: none and an AppArmor profile in ${read.name}`, async () => {
      const workload = await read(
        app("network_mode: none", "security_opt: ['apparmor:web']", "ports: ['80:80']"),
      );
      const { TaskTemplate: task, EndpointSpec } = getSpec(workload);
      assert.deepEqual([task.NetworkMode, task.Networks, EndpointSpec], ["none", [], {}]);
      assert.deepEqual(workload.networks, []);
      assert.equal(task.ContainerSpec?.Privileges?.AppArmor?.Profile, "web");
      assert.match(getWarnings(workload), /:6: .*ports: ignored: network_mode is none/);
    });

    it(`warns about a route option in labels without a route in ${read.name}`, async () => {
      const labels = "labels: { kvorum.route.allow: 10.0.0.0/8, team: shop }";
      assert.match(getWarnings(await read(app(labels))), /route.allow has no .*deploy.labels$/);
      assert.equal(getWarnings(await read(app("labels: { kvorum.backup.hook: sync }"))), "");
    });

    it(`warns that an invalid restriction closes the route in ${read.name}`, async () => {
      const deploy = "deploy: { labels: { kvorum.route: ':80' } }";
      const workload = await read(app("labels: { kvorum.route.allow: '' }", deploy));
      assert.match(getWarnings(workload), /route stays closed$/);
    });

    it(`applies a route's restriction from labels in ${read.name}`, async () => {
      const deploy = "deploy: { labels: { kvorum.route: ':80' } }";
      const workload = await read(app("labels: { kvorum.route.allow: '::1' }", deploy));
      assert.equal(getSpec(workload).Labels["kvorum.route.allow"], "::1");
      assert.equal(getWarnings(workload), "");
    });

    it(`rejects cluster and npipe mounts and suggests another mount type in ${read.name}`, async () => {
      for (const [type, advice] of Object.entries({ cluster: "volume", npipe: "bind" }))
        await assert.rejects(read(app(`volumes: [{ type: ${type}, source: a, target: /a }]`)), {
          message: new RegExp(`:4: .*not supported: .*use the type ${advice}`),
        });
    });
  }

  it("turns links and container_name into aliases, and links into dependencies", async () => {
    const workload = await readCompose(
      `${app("links: ['mysql:db']")}  mysql: { image: m, container_name: sql }`,
    );
    assert.deepEqual(getSpec(workload, "mysql").TaskTemplate.Networks?.[0]?.Aliases, [
      "db",
      "sql",
      "mysql",
    ]);
    assert.deepEqual(getSpec(workload).DependsOn, [
      { Service: "shop_mysql", Condition: "started" },
    ]);
  });

  it("converts a bridge network whose name contains a dot into a valid overlay network", async () => {
    const { networks } = await readStack(
      `${app("networks: [a.b]")}networks: { a.b: { driver: bridge } }`,
    );
    assert.match(
      networks.map(({ spec }) => `${spec.Name} ${spec.Driver}`).join(),
      /^shop_a-b-\w+ overlay$/,
    );
  });

  it("defaults to always restarting and to stop-first for a stack", async () => {
    const { TaskTemplate, UpdateConfig } = getSpec(await readStack(app("ports: ['80:80']")));
    assert.equal(TaskTemplate.RestartPolicy?.Condition ?? "any", "any");
    assert.equal(UpdateConfig?.Order ?? "stop-first", "stop-first");
  });

  it("expands templates for a stack but not for a Compose project, and warns about the difference", async () => {
    const file = app("hostname: '{{.Node.Hostname}}'");
    assert.equal(getContainer(await readCompose(file)).Expansion, "none");
    const stack = await readStack(file);
    assert.equal(getContainer(stack).Expansion, undefined);
    assert.match(getWarnings(stack), /compose.yaml:4: .*is a template/);
  });
});

describe("planComposeUp", () => {
  it("creates one shared volume object for services that mount the same volume", async () => {
    const file = `${app("volumes: ['v:/a']")}  b: { image: b, volumes: ['v:/b'] }\nvolumes: { v: }`;
    const { request } = planComposeUp(await readCompose(file), CLUSTER);
    assert.deepEqual(
      request.volumes?.map(({ LocalName }) => LocalName),
      ["shop_v"],
    );
    assert.deepEqual(
      request.services?.map(({ TaskTemplate }) => TaskTemplate.Volumes?.[0]?.Persistent?.Name),
      ["shop_v", "shop_v"],
    );
  });

  it("accepts any spelling of the cache label, but keeps a service that it pinned unchanged", async () => {
    const labels = "deploy: { labels: { kvorum.volumes: Cache } }";
    const workload = await readCompose(`${app("volumes: ['v:/a']", labels)}volumes: { v: }`);
    const [created] = planComposeUp(workload, CLUSTER).request.services ?? [];
    assert.ok(created !== undefined && created.TaskTemplate.Volumes === undefined);
    const Volumes = [{ Name: "volume-0", Persistent: { Name: "shop_v" } }];
    const spec = { ...created, TaskTemplate: { ...created.TaskTemplate, Volumes } };
    const current = { ...EMPTY, services: [{ id: "s1", spec } as unknown as ServiceRow] };
    assert.deepEqual(planComposeUp(workload, { current }).request.services, [spec]);
  });

  it("recreates only the named service, and ignores a stopped dependency under --no-deps", async () => {
    const workload = await readCompose(`${app("depends_on: [db]")}  db: { image: db }`);
    const created = planComposeUp(workload, { current: EMPTY }).request.services ?? [];
    const services = created.map((spec) => ({ id: spec.Name, spec }) as unknown as ServiceRow);
    const options = {
      current: { ...EMPTY, services },
      named: ["app"],
      recreate: "always",
    } as const;
    const [db, web] =
      planComposeUp(workload, { ...options, volumeRenewal: "new" }).request.services ?? [];
    assert.deepEqual(
      [db, web?.TaskTemplate.ForceUpdate, web?.DependsOn?.length],
      [created[0], 1, 1],
    );
    const alone = { ...workload, services: workload.services.slice(1) };
    assert.equal(planComposeUp(alone, options).request.services?.[0]?.DependsOn, undefined);
  });

  it("opens a route in labels, unless an earlier release has deployed it without effect", async () => {
    const yaml = app("labels: { kvorum.route: 'a.test:80' }");
    const workload = await readCompose(yaml);
    const spec = getSpec(workload);
    const up = (...specs: readonly object[]) => {
      const services = specs.map((one) => ({ spec: one }) as ServiceRow);
      const plan = planComposeUp(workload, { current: { ...EMPTY, services } });
      return [plan.request.services?.[0]?.Labels["kvorum.route"], /closed/.test(getWarnings(plan))];
    };
    assert.deepEqual(up(), ["a.test:80", false]);
    assert.deepEqual(up(spec), ["a.test:80", false]);
    assert.deepEqual(up({ ...spec, Labels: {} }), [undefined, true]);
    assert.equal(getSpec(await readStack(yaml)).Labels["kvorum.route"], undefined);
  });

  it("keeps the deployed route if the one in labels is malformed, but not if it is empty", async () => {
    const read = (route: string) => readCompose(app(`labels: { kvorum.route: '${route}' }`));
    const services = [{ spec: getSpec(await read("a.test:80")) } as ServiceRow];
    const up = async (route: string) => {
      const plan = planComposeUp(await read(route), { current: { ...EMPTY, services } });
      return plan.request.services?.[0]?.Labels["kvorum.route"];
    };
    assert.equal(await up("a.test:80,b.test"), "a.test:80");
    assert.equal(await up(""), undefined);
    assert.match(getWarnings(await read("b.test")), /is ignored: expected .* not "b.test"/);
  });

  it("rejects a malformed route in labels if it is restricted", async () => {
    const labels = "labels: { kvorum.route: a.test/admin, kvorum.route.allow: '::1' }";
    const workload = await readCompose(app(labels));
    assert.throws(() => planComposeUp(workload, CLUSTER), /cannot restrict an invalid/);
    assert.match(getWarnings(workload), /allow has no effect until kvorum.route is valid/);
  });

  it("warns about Traefik's container labels and a DNS port that hides the client's address", async () => {
    const warn = async (line: string) =>
      getWarnings(planComposeUp(await readCompose(app(line)), CLUSTER));
    const labels = "labels: { traefik.http.routers.a.rule: x }";
    assert.match(await warn(labels), /move them to deploy.labels/);
    assert.equal(await warn(`deploy: { ${labels} }`), "");
    assert.match(await warn("ports: ['53:53/udp']"), /sees a node's address/);
    assert.equal(await warn("ports: [{ target: 53, published: 53, mode: host }]"), "");
  });

  it("returns to the newest anonymous volumes after the service was removed", async () => {
    const names = ["shop_app.1_img", "shop_app.1.first_img", "shop_app.1.second_img"];
    const volumes = names.map((LocalName, createIndex) => ({
      ...{ id: LocalName, createIndex, modifyIndex: 9, createdAt: 0, updatedAt: 0 },
      spec: { Name: `${LocalName}@id`, LocalName, Labels: {} },
      service: "shop_app",
    }));
    const plan = planComposeUp(await readCompose(app("init: true")), {
      current: { ...EMPTY, volumes },
    });
    const labels = plan.request.services?.[0]?.TaskTemplate.ContainerSpec?.Labels;
    assert.equal(labels?.["io.kvorum.anonymous-volumes"], "second");
  });

  it("warns about a volume's unknown and invalid labels", async () => {
    const labels = "{ kvorum.bakup: 6h, kvorum.backup: daily, kvorum.backup.retain: '3' }";
    const file = `${app("volumes: ['v:/a']")}volumes: { v: { labels: ${labels} } }`;
    const plan = planComposeUp(await readCompose(file), { current: EMPTY });
    assert.equal(plan.warnings.length, 2);
    assert.match(getWarnings(plan), /unknown label kvorum.bakup[\s\S]*not "daily"/);
  });

  it("keeps the driver of an existing volume, with a warning", async () => {
    const spec = { Name: "shop_v", LocalName: "shop_v", Labels: {} };
    const row = { id: "v1", spec, createIndex: 1, modifyIndex: 1, createdAt: 0, updatedAt: 0 };
    const file = `${app("volumes: ['v:/a']")}volumes: { v: { driver: local } }`;
    const plan = planComposeUp(await readCompose(file), { current: { ...EMPTY, volumes: [row] } });
    assert.deepEqual(plan.request.volumes, [spec]);
    assert.match(getWarnings(plan), /shop_v keeps its earlier driver/);
  });

  it("pins a service to the local node if it uses an unpushed image or mounts a project directory", async () => {
    const file = `${app("build: .")}  b: { image: b, volumes: ['./b:/b'] }\n  c: { image: c, volumes: ['/c:/c'] }`;
    const images = new Map([["app", { reference: "idle:1", localId: "sha256:1" }]]);
    const plan = planComposeUp(await readCompose(file), { ...CLUSTER, images });
    assert.deepEqual(
      plan.request.services?.map(({ TaskTemplate }) => TaskTemplate.Placement?.Constraints),
      [["node.id==n1"], ["node.id==n1"], undefined],
    );
    assert.deepEqual(
      plan.warnings.map(({ line }) => line),
      [4, 5],
    );
    assert.match(getWarnings(plan), /to spread it, run up --force-recreate app/);
  });
});

describe("a repeated up", () => {
  async function plan(yaml: string, volumes: readonly VolumeRow[] = []): Promise<TaskSpec> {
    const { request } = planComposeUp(await readCompose(yaml), {
      ...CLUSTER,
      current: { ...EMPTY, volumes },
    });
    return request.services?.[0]?.TaskTemplate ?? assert.fail();
  }

  it("replaces no task for a volume's labels", async () => {
    const define = (volume: string) =>
      plan(`${app("volumes: ['data:/data']")}volumes: { data: ${volume} }`);
    assert.ok(haveSameWorkload(await define("{}"), await define("{ labels: { a: b } }")));
  });

  it("puts the first network first for a new route, and replaces no task for that", async () => {
    const define = (labels: string) =>
      plan(
        `services: { app: { image: a, networks: [front, back], deploy: { labels: ${labels} } } }\nnetworks: { front: {}, back: {} }`,
      );
    const routed = await define("{ kvorum.route: 'a.test:80' }");
    assert.equal(routed.Networks?.[0]?.Target, "shop_front");
    assert.ok(haveSameWorkload(await define("{}"), routed));
  });

  it("leaves a service with its directory when it runs on another manager", async () => {
    const yaml = app("volumes: ['./data:/data']");
    const HostPath = (await plan(yaml)).ContainerSpec?.Mounts?.[0]?.Source;
    const row = { spec: { HostPath }, binding: { nodeId: "n2", hostname: "h2" } } as VolumeRow;
    assert.deepEqual((await plan(yaml, [row])).Placement?.Constraints, ["node.id==n2"]);
  });
});
