import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { planComposeDeployment } from "../../../../../src/workloads/api/compose/deploy-upload.ts";
import { translateUploadedProject } from "../../../../../src/workloads/api/compose/upload.ts";

describe("planComposeDeployment", () => {
  it("rejects a service with too many ports before it calls the leader", async () => {
    const compose = "services: { web: { image: web, ports: [1-6000] } }";
    const workload = await translateUploadedProject({ name: "shop", compose });
    const fail = (): never => assert.fail("The leader was called");
    const cluster = { readNamespace: fail, countNodes: fail, apply: fail };
    await assert.rejects(planComposeDeployment(cluster, workload, false), /size limit/);
  });
});
