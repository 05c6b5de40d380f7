import assert from "node:assert/strict";
import { it } from "node:test";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { MockEngine } from "./mock-engine.ts";
import { TestNode } from "./node.ts";
import { FakeServers, task } from "./servers.ts";
import { untilStatus } from "./supervised.ts";

it("does not report a task with a volume as prepared if its image cannot be pulled", async (t) => {
  const directory = createTempDirectory("prepare");
  t.after(() => removeDirectory(directory));
  const servers = new FakeServers();
  await using engine = await MockEngine.start(directory);
  engine.hasImage = false;
  engine.onPull = (response) => response.end('{"error":"manifest unknown"}');
  await using _node = new TestNode(servers, { directory, engine: engine.url });
  const spec = {
    ForceUpdate: 0,
    ContainerSpec: { Image: "a" },
    Volumes: [{ Name: "data", Files: [] }],
  };
  const row = task({}, { spec, desiredState: "ready" });
  servers.assign(row);
  const status = await untilStatus(servers, row, ({ state }) =>
    ["ready", "rejected"].includes(state),
  );
  assert.equal(status.state, "rejected");
  assert.match(status.error, /cannot be pulled: .*manifest unknown/);
});
