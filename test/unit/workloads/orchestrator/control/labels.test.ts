import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ApiSwarm } from "./support.ts";

const JOB = { ReplicatedJob: {} };
const service = (
  Labels: Readonly<Record<string, string>>,
  Mode: object = { Replicated: { Replicas: 1 } },
): object => ({
  Name: "x",
  Labels,
  Mode,
  TaskTemplate: { ContainerSpec: { Image: "i" } },
});

describe("Kvorum service labels", () => {
  for (const [label, value, why] of [
    [
      "kvorum.schedule",
      "61 * * * *",
      /^400 invalid value "61 \* \* \* \*" of label kvorum\.schedule: Cannot read schedule/,
    ],
    [
      "kvorum.schedule.timezone",
      "Mars/Base",
      /of label kvorum\.schedule\.timezone: .* in time zone "Mars\/Base"/,
    ],
    ["kvorum.update.deadline", "soon", /expected a duration, such as 30s or 5m$/],
    ["kvorum.update.compare", "0s", /it must not be zero$/],
    ["kvorum.placement", "bin", /expected spread or binpack$/],
    ["kvorum.update.canary", "one", /expected a number of tasks$/],
  ] as const) {
    it(`rejects the invalid value ${label}=${value}`, async () => {
      await using swarm = new ApiSwarm();
      assert.match(
        await swarm.requestError("POST /services/create", service({ [label]: value }, JOB)),
        why,
      );
    });
  }

  it("warns about labels that have no effect", async () => {
    await using swarm = new ApiSwarm();
    const { Warnings } = await swarm.requestOk(
      "POST /services/create",
      service({ "kvorum.shedule": "@daily", "kvorum.schedule": "@daily", own: "x" }),
    );
    assert.deepEqual(Warnings, [
      "Unknown label kvorum.shedule has no effect",
      "Label kvorum.schedule has no effect: only jobs run at set times (--mode replicated-job)",
    ]);
  });

  it("accepts the strict comparison only if the old replicas keep serving", async () => {
    await using swarm = new ApiSwarm();
    const spec = service({ "kvorum.update.compare": "5m" });
    assert.match(await swarm.requestError("POST /services/create", spec), /^400 .* start-first$/);
    const startFirst = { ...spec, UpdateConfig: { Order: "start-first" } };
    const { Warnings } = await swarm.requestOk("POST /services/create", startFirst);
    assert.deepEqual(Warnings, ["Label kvorum.update.compare has no effect without kvorum.route"]);
  });

  it("accepts upper-case values and does not revalidate unchanged labels on update", async () => {
    await using swarm = new ApiSwarm();
    const { ID } = await swarm.requestOk(
      "POST /services/create",
      service({ "kvorum.placement": "BinPack" }),
    );
    const row = swarm.view.services.get(String(ID));
    assert.ok(row !== undefined);
    const { createIndex: _c, modifyIndex: seen, createdAt: _a, updatedAt: _u, ...rest } = row;
    swarm.write([
      {
        table: "services",
        seen,
        put: { ...rest, spec: { ...rest.spec, Labels: { "kvorum.placement": "old" } } },
      },
    ]);
    const version = swarm.view.services.get(String(ID))?.modifyIndex;
    await swarm.requestOk(
      `POST /services/x/update?version=${version}`,
      service({ "kvorum.placement": "old", more: "1" }),
    );
  });
});
