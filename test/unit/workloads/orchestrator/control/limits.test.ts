import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SERVICE_OPTION_LABELS } from "../../../../../src/model/workload/index.ts";
import { ApiSwarm, minimalService } from "./support.ts";

const Labels = Object.fromEntries(
  Array.from({ length: 3_000 }, (_, number) => [`label${number}`, "x".repeat(100)]),
);

describe("the API", () => {
  for (const field of ["PublishedPort", "TargetPort"]) {
    it(`rejects a ${field} above 65535 on create and update`, async () => {
      await using swarm = new ApiSwarm();
      const withPort = (port: number) =>
        minimalService("web", {
          EndpointSpec: { Ports: [{ TargetPort: 80, PublishMode: "host", [field]: port }] },
        });
      assert.match(
        await swarm.requestError("POST /services/create", withPort(65_536)),
        /^400 .*port 65536 is out of range/,
      );
      const { ID } = await swarm.requestOk("POST /services/create", withPort(65_535));
      const path = `POST /services/web/update?version=${swarm.service(String(ID)).modifyIndex}`;
      assert.match(
        await swarm.requestError(path, withPort(70_000)),
        /^400 .*port 70000 is out of range/,
      );
    });
  }

  it("rejects oversized labels on every kind of object [slow]", async () => {
    await using swarm = new ApiSwarm();
    swarm.addCluster();
    swarm.addNode("n1");
    await swarm.run(100);
    const file = { Name: "file", Data: "YQ==" };
    for (const kind of ["secrets", "configs"] as const) {
      assert.match(
        await swarm.requestError(`POST /${kind}/create`, { ...file, Labels }),
        /^400 labels and options take/,
      );
      const { ID } = await swarm.requestOk(`POST /${kind}/create`, {
        ...file,
        Data: "YWFh".repeat(100_000),
      });
      const path = `POST /${kind}/file/update?version=${swarm.view[kind].get(String(ID))?.modifyIndex}`;
      assert.match(
        await swarm.requestError(path, { Name: "file", Labels }),
        /^400 labels and options take/,
      );
    }
    const requests = {
      "POST /networks/create": { Name: "net", Driver: "overlay", Labels },
      [`POST /nodes/n1/update?version=${swarm.view.nodes.get("n1")?.modifyIndex}`]: {
        Role: "worker",
        Availability: "active",
        Labels,
      },
      [`POST /swarm/update?version=${swarm.view.cluster?.modifyIndex}`]: { Labels },
    };
    for (const [line, body] of Object.entries(requests))
      assert.match(await swarm.requestError(line, body), /^400 labels and options take/, line);
  });

  it("rejects a forced job run while ten runs wait, unless it replaces them", async () => {
    await using swarm = new ApiSwarm();
    const buildJob = (ForceUpdate: number, overlap = "allow") =>
      minimalService("job", {
        Mode: { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 2 } },
        TaskTemplate: { ContainerSpec: { Image: "idle:1" }, ForceUpdate },
        Labels: { "kvorum.schedule": "0 3 * * *", "kvorum.schedule.overlap": overlap },
      });
    const { ID } = await swarm.requestOk("POST /services/create", buildJob(0));
    const getRow = () => swarm.view.services.get(String(ID)) ?? assert.fail();
    const getUpdatePath = () => `POST /services/job/update?version=${getRow().modifyIndex}`;
    for (let run = 1; run <= 10; run++) await swarm.requestOk(getUpdatePath(), buildJob(run));

    const error = await swarm.requestError(getUpdatePath(), buildJob(11));
    assert.match(error, /^400 .*job job already has 10 unfinished runs/);
    assert.equal(getRow().job?.iteration, 10);

    await swarm.requestOk(getUpdatePath(), buildJob(10, "replace"));
    await swarm.requestOk(getUpdatePath(), buildJob(11, "replace"));
    assert.equal(getRow().job?.iteration, 11);
    assert.equal(getRow().job?.earlierRuns, undefined);
  });

  it("warns about a schedule that never triggers", async () => {
    await using swarm = new ApiSwarm();
    const job = minimalService("job", {
      Mode: { ReplicatedJob: {} },
      Labels: { [SERVICE_OPTION_LABELS.schedule]: "0 3 31 2 *" },
    });
    assert.match(
      String((await swarm.requestOk("POST /services/create", job))["Warnings"]),
      /is never due/,
    );
  });
});
