import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import { MAX_EVENTS_PER_NAMESPACE } from "../../../../../src/workloads/orchestrator/kubernetes/limits.ts";
import { buildTemplate, buildWorkload, KubeSwarm } from "./support.ts";

const listWarnings = (swarm: KubeSwarm): readonly string[] =>
  swarm
    .list("Event")
    .filter(({ type }) => type === "Warning")
    .map(({ reason, message }) => `${reason}: ${message}`);

describe("objects that ask for too much [slow]", () => {
  const template = buildTemplate("job:1", { restartPolicy: "Never" });
  const containers = Array.from({ length: 1000 }, (_, at) => ({ name: `c${at}`, image: "web:1" }));
  const hostAliases = [{ ip: "10.0.0.9", hostnames: Array(5000).fill("x".repeat(200)) }];
  const CASES = [
    ["Deployment", "replicas", buildWorkload("web:1", { replicas: 2e9 })],
    ["StatefulSet", "replicas", buildWorkload("web:1", { replicas: 2e9 })],
    ["ReplicaSet", "replicas", buildWorkload("web:1", { replicas: 2e9 })],
    ["Job", "parallelism", { spec: { template, parallelism: 2e9 } }],
    ["Job", "completions", { spec: { template, completions: 2e9, completionMode: "Indexed" } }],
    ["Pod", "options shared by its containers", { spec: { containers, hostAliases } }],
  ] as const;
  for (const [kind, field, fields] of CASES)
    it(`creates no service for a ${kind} with excessive ${field}`, async () => {
      await using swarm = await KubeSwarm.start();
      swarm.apply(kind, "huge", fields);
      await swarm.run(200);
      assert.equal(swarm.view.services.size, 0);
      assert.match(listWarnings(swarm).join(), /^FailedCreate: .* are allowed/);
    });

  it("reconciles another workload before it has bound the claims of a large StatefulSet", async () => {
    await using swarm = await KubeSwarm.start();
    const spec = { resources: { requests: { storage: "1Gi" } } };
    const buildSet = (app: string, replicas: number, claims: number) => ({
      spec: {
        replicas,
        podManagementPolicy: "Parallel",
        selector: { matchLabels: { app } },
        template: { ...buildTemplate("db:1"), metadata: { labels: { app } } },
        volumeClaimTemplates: Array.from({ length: claims }, (_, at) => ({
          metadata: { name: `data${at}` },
          spec,
        })),
      },
    });
    let volumesBefore: number | undefined;
    swarm.overrides = {
      write: (changes, options) => {
        if (swarm.view.volumes.size > 0 && swarm.get("StatefulSet", "small") === undefined)
          swarm.apply("StatefulSet", "small", buildSet("small", 1, 1));
        if (swarm.view.idOf("volumes", "default/data0-small-0") !== undefined)
          volumesBefore ??= swarm.view.volumes.size;
        return swarm.context.write(changes, options);
      },
    };
    swarm.restartControllers();
    swarm.apply("StatefulSet", "large", buildSet("large", 12, 50));
    await swarm.run(100);
    assert.equal(swarm.view.volumes.size, 601);
    assert(volumesBefore !== undefined && volumesBefore < 400, `waited for ${volumesBefore}`);
  });

  it("keeps the newest events of a namespace for an hour", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Event", "oldest", { involvedObject: {} });
    await swarm.run(1000);
    for (let at = 0; at < MAX_EVENTS_PER_NAMESPACE; at++)
      swarm.apply("Event", `e${at}`, { involvedObject: {} });
    await swarm.run(100);
    assert.equal(swarm.get("Event", "oldest"), undefined);
    assert.equal(swarm.list("Event").length, MAX_EVENTS_PER_NAMESPACE);
    swarm.clock.advanceTo(swarm.clock.now() + 3_600_000);
    await swarm.run(100);
    assert.deepEqual(swarm.names("Event"), []);
  });
});

describe("translated specs", () => {
  it("warns about a spec that breaks the rules for services, and still stores it", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Deployment", "web", buildWorkload("Not An Image"));
    await swarm.run(500);
    assert.match(listWarnings(swarm).join(), /^InvalidSpec: .*not a valid repository/);
    assert.equal(swarm.names("Pod").length, 1);
  });

  it("shares the links of many Services in one config, which new revisions bring up to date", async () => {
    await using swarm = await KubeSwarm.start();
    const addService = (at: number) =>
      swarm.apply("Service", `s${at}`, {
        spec: { clusterIP: `10.96.0.${at}`, ports: [{ port: 80 }] },
      });
    const deploy = async (image: string) => {
      const containers = [{ name: "main", image, args: ["$(S7_SERVICE_HOST)"] }];
      const template = { ...buildTemplate(image), spec: { containers } };
      swarm.apply("Deployment", "web", buildWorkload(image, { template }));
      await swarm.run(200);
      const { Env, EnvSources } = swarm.service(swarm.view.idOf("services", "web") ?? "").spec
        .TaskTemplate.ContainerSpec ?? { Env: [] };
      assert.deepEqual(Env, ["S7_SERVICE_HOST=10.96.0.7"]);
      const id = swarm.view.idOf("configs", EnvSources?.[0]?.Data?.Name ?? "");
      return swarm.view.configs.get(id ?? "")?.spec.Entries ?? {};
    };
    for (let at = 1; at <= 60; at++) addService(at);
    assert.equal(Object.keys(await deploy("web:1")).length, 120);
    addService(61);
    assert.equal((await deploy("web:2"))["S61_SERVICE_HOST"], btoa("10.96.0.61"));
    // A leader of an earlier version deletes the config, because no ConfigMap has its name.
    for (const [id] of swarm.view.configs.entries())
      swarm.write([{ table: "configs", seen: undefined, delete: id }]);
    swarm.restartControllers();
    assert.equal(Object.keys(await deploy("web:2")).length, 122);
  });
});

describe("a full store", () => {
  it("keeps a Deployment's pods until its new ReplicaSet fits", async () => {
    await using swarm = await KubeSwarm.start();
    swarm.apply("Deployment", "web", buildWorkload("web:1"));
    await swarm.run(1000);
    let isFull = true;
    swarm.overrides = {
      logger: swarm.context.logger,
      write: async (changes, options) => {
        const fitting = changes.filter(
          (change) =>
            !(
              isFull &&
              "put" in change &&
              change.seen === 0 &&
              change.put.id.startsWith("ReplicaSet/")
            ),
        );
        const result = await swarm.context.write(fitting, options);
        if (fitting.length < changes.length) throw new KvorumError("quota", "The store is full");
        return result;
      },
    };
    swarm.restartControllers();
    const listImages = () => swarm.list("Pod").map(({ spec }) => spec.containers[0]?.image);
    swarm.apply("Deployment", "web", buildWorkload("web:2", { replicas: 2 }));
    swarm.apply("Deployment", "new", buildWorkload("new:1"));
    await swarm.run(5000);
    assert.deepEqual(listImages(), ["web:1"]);
    assert.equal(swarm.view.tasks.size, 1, "a first revision runs nothing without its ReplicaSet");
    swarm.delete("Deployment", "new");
    isFull = false;
    await swarm.run(30_000);
    assert.deepEqual(listImages(), ["web:2", "web:2"]);
  });

  it("backs off from refused objects, keeps reconciling the others, and recovers", async () => {
    await using swarm = await KubeSwarm.start();
    for (const name of ["web", "old"]) swarm.apply("Deployment", name, buildWorkload("web:1"));
    await swarm.run(1000);
    let [isFull, refusals] = [true, 0];
    swarm.overrides = {
      logger: swarm.context.logger,
      write: async (changes, options) => {
        const fitting = changes.filter(
          (change) =>
            !isFull || !("put" in change) || change.seen !== 0 || change.put.id.startsWith("Pod/"),
        );
        const result = await swarm.context.write(fitting, options);
        if (fitting.length === changes.length) return result;
        refusals += 1;
        throw new KvorumError("quota", "The store is full");
      },
    };
    swarm.restartControllers();
    const deleted = swarm.names("Pod").find((name) => name.startsWith("web")) ?? "";
    swarm.apply("Deployment", "new", buildWorkload("web:1"));
    const jobTemplate = { spec: { template: buildTemplate("job:1", { restartPolicy: "Never" }) } };
    swarm.apply("CronJob", "hourly", { spec: { schedule: "0 * * * *", jobTemplate } });
    swarm.clock.advanceTo(3_600_000);
    swarm.delete("Pod", deleted);
    swarm.delete("Deployment", "old");
    await swarm.run(2000);
    const [pod, other] = swarm.list("Pod");
    assert.deepEqual([pod?.status?.phase, other], ["Running", undefined]);
    assert.notEqual(pod?.metadata.name, deleted);
    assert.equal(swarm.get("Deployment", "web")?.status?.readyReplicas, 1);
    assert.equal(swarm.view.services.size, 1);
    refusals = 0;
    await swarm.run(10_000);
    assert(refusals > 0 && refusals <= 10, `${refusals} refusals`);
    isFull = false;
    await swarm.run(30_000);
    assert.equal(swarm.get("Deployment", "new")?.status?.readyReplicas, 1);
    assert.deepEqual(swarm.names("Job"), ["hourly-60"]);
  });
});
