import assert from "node:assert/strict";
import { it } from "node:test";
import {
  DockerClient,
  encodeDockerFrame,
  parseDockerHost,
} from "../../../../../src/lib/docker-client/index.ts";
import { realClock } from "../../../../../src/lib/platform/time/clock.ts";
import { ContainerCommandRunner } from "../../../../../src/workloads/agent/tasks/index.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { MockEngine } from "./mock-engine.ts";

it("keeps only the end of a probe's output, however long it is [slow]", async (t) => {
  const directory = createTempDirectory("exec");
  t.after(() => removeDirectory(directory));
  await using engine = await MockEngine.start(directory);
  engine.onExec = (response) => {
    const frame = encodeDockerFrame(1, Buffer.alloc(32 * 1024, "x"));
    for (let count = 0; count < 2_100; count++) response.write(frame);
    response.end(encodeDockerFrame(2, Buffer.from("end")));
  };
  using client = new DockerClient(parseDockerHost(engine.url), realClock);
  const limits = { timeoutMs: 60_000, signal: t.signal };
  const failure = await new ContainerCommandRunner(client).run("c", ["probe"], limits);
  assert.equal(failure, "end".padStart(4096, "x"));
});
