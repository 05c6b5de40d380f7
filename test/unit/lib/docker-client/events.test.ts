import assert from "node:assert/strict";
import { join } from "node:path";
import { it } from "node:test";
import {
  DockerClient,
  followDockerEvents,
  parseDockerHost,
} from "../../../../src/lib/docker-client/index.ts";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";

it("reports the loss of the event stream once while there is no engine", async (t) => {
  const directory = createTempDirectory("events");
  t.after(() => removeDirectory(directory));
  const host = parseDockerHost(`unix://${join(directory, "absent.sock")}`);
  using engine = new DockerClient(host, realClock);
  const stop = new AbortController();
  const connect = engine.stream.bind(engine);
  let attempts = 0;
  engine.stream = (request) => {
    if (++attempts === 3) stop.abort();
    return connect(request);
  };
  const onLost = t.mock.fn();
  await followDockerEvents(engine, {
    clock: realClock,
    signal: stop.signal,
    filters: {},
    onEvent: () => assert.fail(),
    onConnected: () => assert.fail(),
    onLost,
  });
  assert.equal(onLost.mock.callCount(), 1);
});
