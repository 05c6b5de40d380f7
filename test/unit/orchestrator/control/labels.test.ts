import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ApiSwarm } from "./support.ts";

const JOB = { ReplicatedJob: {} };
const service = (Labels: Readonly<Record<string, string>>, Mode: object = { Replicated: { Replicas: 1 } }): object => ({
  Name: "x",
  Labels,
  Mode,
  TaskTemplate: { ContainerSpec: { Image: "i" } },
});

describe("labels that ask Kvorum for something", () => {
  for (const [label, value, why] of [
    ["kvorum.schedule", "61 * * * *", /^400 invalid value "61 \* \* \* \*" of label kvorum\.schedule: Cannot read schedule/],
    ["kvorum.schedule.timezone", "Mars/Base", /of label kvorum\.schedule\.timezone: .* in time zone "Mars\/Base"/],
    ["kvorum.update.deadline", "soon", /it is a duration, such as 30s or 5m$/],
    ["kvorum.placement", "bin", /it is spread or binpack$/],
    ["kvorum.update.canary", "one", /it is a number of tasks$/],
  ] as const) {
    it(`are refused with a value that nobody can follow: ${label}=${value}`, async () => {
      await using swarm = new ApiSwarm();
      assert.match(await swarm.refusal("POST /services/create", service({ [label]: value }, JOB)), why);
    });
  }

  it("are named in a warning where they have no effect", async () => {
    await using swarm = new ApiSwarm();
    const { Warnings } = await swarm.got("POST /services/create", service({ "kvorum.shedule": "@daily", "kvorum.schedule": "@daily", own: "x" }));
    assert.deepEqual(Warnings, [
      "Unknown label kvorum.shedule has no effect",
      "Label kvorum.schedule has no effect: only jobs run at set times (--mode replicated-job)",
    ]);
  });

  it("may be written in capitals, and stand no service in the way that has had them before", async () => {
    await using swarm = new ApiSwarm();
    const { ID } = await swarm.got("POST /services/create", service({ "kvorum.placement": "BinPack" }));
    const row = swarm.view.services.get(String(ID));
    assert.ok(row !== undefined);
    const { createIndex: _c, modifyIndex: seen, createdAt: _a, updatedAt: _u, ...rest } = row;
    swarm.write([{ table: "services", seen, put: { ...rest, spec: { ...rest.spec, Labels: { "kvorum.placement": "old" } } } }]);
    const version = swarm.view.services.get(String(ID))?.modifyIndex;
    await swarm.got(`POST /services/x/update?version=${version}`, service({ "kvorum.placement": "old", more: "1" }));
  });
});
