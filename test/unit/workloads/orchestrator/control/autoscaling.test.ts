import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getServiceOptions, serviceSpecSchema } from "../../../../../src/model/workload/index.ts";
import { handleControlRequest } from "../../../../../src/workloads/orchestrator/control/index.ts";
import { ApiSwarm } from "./support.ts";

const BOUNDS = { min: "2", max: "8", cpu: "50%" };

function toLabels(options: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(options).map(([name, value]) => [`kvorum.autoscale.${name}`, value]),
  );
}

function buildSpec(options: Readonly<Record<string, string>>, Replicas = 3, Image = "web:1") {
  return {
    Name: "web",
    Labels: toLabels(options),
    TaskTemplate: { ContainerSpec: { Image }, Resources: { Limits: { NanoCPUs: 1e9 } } },
    Mode: { Replicated: { Replicas } },
  };
}

class AutoscaledSwarm extends ApiSwarm {
  get web() {
    return this.service(this.view.idOf("services", "web") ?? "");
  }

  get replicas(): number | undefined {
    return this.web.spec.Mode.Replicated?.Replicas;
  }

  /** Changes the replica count as the autoscaler does. */
  autoscale(Replicas: number): void {
    this.putService({
      ...this.web,
      spec: { ...this.web.spec, Mode: { Replicated: { Replicas } } },
    });
  }

  update(spec: object, query = "") {
    const version = this.web.modifyIndex;
    return this.requestOk(`POST /services/web/update?version=${version}${query}`, spec);
  }
}

function createSwarm(): AutoscaledSwarm {
  const swarm = new AutoscaledSwarm();
  swarm.addCluster();
  swarm.addNode("n1");
  return swarm;
}

describe("the autoscaling labels", () => {
  it("accept percentages and absolute amounts", () => {
    const parse = (cpu: string, memory: string): unknown =>
      Object.values(getServiceOptions(toLabels({ cpu, memory })));
    assert.deepEqual(parse(" 70 % ", "80.5%"), [{ percent: 70 }, { percent: 80.5 }]);
    assert.deepEqual(parse("250m", "256M"), [{ amount: 0.25 }, { amount: 2 ** 28 }]);
    assert.deepEqual(parse(".5", "1.5gib"), [{ amount: 0.5 }, { amount: 1.5 * 2 ** 30 }]);
  });

  it("reject invalid values and combinations", async () => {
    await using swarm = createSwarm();
    const cases: readonly (readonly [object, RegExp])[] = [
      [buildSpec({ cpu: "50%" }), /set kvorum.autoscale.max/],
      [buildSpec({ window: "0s" }), /set kvorum.autoscale.max/],
      [buildSpec({ max: "3" }), /needs a target/],
      [buildSpec({ ...BOUNDS, min: "9" }), /min must not be greater/],
      [buildSpec({ ...BOUNDS, min: "0" }), /at least 1/],
      [buildSpec({ ...BOUNDS, cpu: "0%" }), /positive percentage/],
      [buildSpec({ ...BOUNDS, memory: "80" }), /such as 80% or 256M/],
      [buildSpec({ ...BOUNDS, memory: "80%" }), /no memory reservation or limit/],
      [buildSpec({ ...BOUNDS, window: "25h" }), /longer than 24h/],
      [{ ...buildSpec(BOUNDS), Mode: { Global: {} } }, /only replicated services/],
      [{ ...buildSpec(BOUNDS), Mode: { ReplicatedJob: {} } }, /only replicated services/],
    ];
    for (const [spec, message] of cases) {
      const error = await swarm.requestError("POST /services/create", spec);
      assert.match(error, /^400 /);
      assert.match(error, message);
    }
  });

  it("cause a warning when the usage target is too high to ever trigger scaling up", async () => {
    await using swarm = createSwarm();
    const created = await swarm.requestOk(
      "POST /services/create",
      buildSpec({ max: "3", cpu: "95%", memory: "9G" }),
    );
    assert.match(String(created["Warnings"]), /95% never adds.*limit.*9G never adds.*largest node/);
  });
});

describe("the replica count of an autoscaled service", () => {
  it("is clamped to the minimum and maximum on creation and when those limits change", async () => {
    await using swarm = createSwarm();
    await swarm.requestOk("POST /services/create", buildSpec(BOUNDS, 1));
    assert.equal(swarm.replicas, 2);
    await swarm.update(buildSpec({ ...BOUNDS, min: "5" }));
    assert.equal(swarm.replicas, 5);
  });

  it("is preserved across a redeploy and a rollback while the autoscaling labels are set", async () => {
    await using swarm = createSwarm();
    await swarm.requestOk("POST /services/create", buildSpec(BOUNDS));
    swarm.autoscale(6);
    const updated = await swarm.update(buildSpec(BOUNDS, 3, "web:2"));
    assert.equal(swarm.replicas, 6);
    assert.match(String(updated["Warnings"]), /its replica count is 6, not 3/);
    swarm.autoscale(7);
    await swarm.update(buildSpec(BOUNDS), "&rollback=previous");
    assert.equal(swarm.web.spec.TaskTemplate.ContainerSpec?.Image, "web:1");
    assert.equal(swarm.replicas, 7);
    await swarm.update(buildSpec({}));
    assert.equal(swarm.replicas, 3);
  });

  it("is not reported as a change when the same spec is applied again", async () => {
    await using swarm = createSwarm();
    const apply = { services: [serviceSpecSchema(buildSpec(BOUNDS), "spec")] };
    await handleControlRequest(swarm.context, "Workload.Apply", { apply });
    swarm.autoscale(6);
    const result = await handleControlRequest(swarm.context, "Workload.Apply", { apply });
    assert.equal("value" in result && result.value.objects[0]?.action, "unchanged");
    assert.equal(swarm.replicas, 6);
  });

  it("can be manually scaled to 0 and back up", async () => {
    await using swarm = createSwarm();
    await swarm.requestOk("POST /services/create", buildSpec(BOUNDS));
    await swarm.update(buildSpec(BOUNDS, 0));
    assert.equal(swarm.replicas, 0);
    await swarm.update(buildSpec(BOUNDS, 4));
    assert.equal(swarm.replicas, 4);
  });
});
