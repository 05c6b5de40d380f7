import assert from "node:assert/strict";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { type Logger, realClock } from "../../../../../src/lib/platform/index.ts";
import type { LogLine, TaskRow } from "../../../../../src/model/workload/index.ts";
import { MAX_LOG_FILE_BYTES } from "../../../../../src/workloads/agent/kubelet/limits.ts";
import { PodLogDirectory } from "../../../../../src/workloads/agent/kubelet/log-directory.ts";
import { CriLogFile } from "../../../../../src/workloads/agent/kubelet/log-file.ts";
import { PodLogWriter } from "../../../../../src/workloads/agent/kubelet/pod-logs.ts";
import { ImmediateJobSupervisor } from "../../../../support/job-failures.ts";

const POD = { taskId: "t", namespace: "shop", name: "web", uid: "u" };

function createRoot(t: TestContext): string {
  const root = mkdtempSync(join(tmpdir(), "kvorum-pod-logs-"));
  t.after(() => rmSync(root, { recursive: true }));
  return root;
}

/** Copies each line, given as its time and text, in a batch of its own. */
async function copy(path: string, lines: readonly (readonly [number, string])[]): Promise<void> {
  const file = await CriLogFile.open(path, realClock);
  await file.copy(async function* (sinceMs): AsyncGenerator<readonly LogLine[]> {
    for (const [at, text] of lines)
      if (at >= sinceMs) yield [{ at, stream: "stdout", text: Buffer.from(text) }];
  });
}

describe("the log file of a container", () => {
  it("continues after its last line, even among lines with the same time", async (t) => {
    const path = join(createRoot(t), "0.log");
    const lines = [1, 2, 2, 2, 3].map((at, index) => [at, `line ${index}`] as const);
    for (const length of [0, 3, 3, 5]) await copy(path, lines.slice(0, length));
    assert.equal(
      readFileSync(path, "utf8"),
      lines.map(([at, text]) => `1970-01-01T00:00:00.00${at}000000Z stdout F ${text}\n`).join(""),
    );
  });

  it("marks the parts of a line that the engine has split", async (t) => {
    const path = join(createRoot(t), "0.log");
    await copy(path, [
      [1, "x".repeat(16_384)],
      [1, "end"],
    ]);
    assert.deepEqual(readFileSync(path, "utf8").match(/ [FP] /g), [" P ", " F "]);
  });

  it("is rotated at the size limit", async (t) => {
    const path = join(createRoot(t), "0.log");
    await copy(path, [
      [1, "x".repeat(MAX_LOG_FILE_BYTES)],
      [2, "next"],
    ]);
    assert(statSync(`${path}.1`).size > MAX_LOG_FILE_BYTES);
    assert.match(readFileSync(path, "utf8"), /^\S+ stdout F next\n$/);
  });
});

describe("the directory of pod logs", () => {
  it("has the kubelet's names for the last two runs of a container", async (t) => {
    const root = createRoot(t);
    const directory = new PodLogDirectory(root, "agent");
    for (const number of [0, 1, 2]) {
      const run = { pod: POD, name: "app", number, containerId: `id${number}` };
      await copy(await directory.prepare(run), [[1, `run ${number}`]]);
    }
    assert.deepEqual(readdirSync(join(root, "pods/shop_web_u/app")), ["1.log", "2.log"]);
    const links = ["web_shop_app-id1.log", "web_shop_app-id2.log"];
    assert.deepEqual(readdirSync(join(root, "containers")), links);
    assert.match(readFileSync(join(root, "containers/web_shop_app-id2.log"), "utf8"), /run 2/);
  });

  it("finds and removes its own pods after a restart, and no others", async (t) => {
    const root = createRoot(t);
    const run = { pod: POD, name: "app", number: 0, containerId: "id" };
    await new PodLogDirectory(root, "agent").prepare(run);
    const other = { ...run, pod: { ...POD, uid: "u2" }, containerId: "other" };
    await new PodLogDirectory(root, "other agent").prepare(other);
    mkdirSync(join(root, "pods/of_a_kubelet"));
    const restarted = new PodLogDirectory(root, "agent");
    for (const name of await restarted.list()) await restarted.remove(name);
    assert.deepEqual(readdirSync(join(root, "pods")), ["of_a_kubelet", "shop_web_u2"]);
    assert.deepEqual(readdirSync(join(root, "containers")), ["web_shop_app-other.log"]);
  });
});

describe("the writer of pod logs", () => {
  it("reports a log that it cannot write as a job", async (t) => {
    const root = createRoot(t);
    writeFileSync(join(root, "containers"), "");
    const jobs = new ImmediateJobSupervisor();
    const containers = [{ name: "app", restarts: 0, state: "running", containerId: "" }];
    const task = { id: "t", status: { containers } } as unknown as TaskRow;
    const writer = new PodLogWriter({
      root,
      jobs,
      owner: "agent",
      isAlwaysOn: true,
      clock: realClock,
      logger: { warn: () => undefined } as unknown as Logger,
      listTasks: () => [task],
      listPods: async () => [{ ...POD, task }],
      readLogs: () => assert.fail(),
    });
    const stop = new AbortController();
    const ended = writer.run(stop.signal);
    const error = await jobs.waitForError("pod log copy").finally(() => stop.abort());
    await ended;
    assert.match(error, /containers/);
    assert.deepEqual(jobs.list(), []);
  });
});
