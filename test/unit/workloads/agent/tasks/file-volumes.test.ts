import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readlink } from "node:fs/promises";
import { basename } from "node:path";
import { describe, it } from "node:test";
import { TimeSlicer } from "../../../../../src/lib/platform/event-loop/time-slicer.ts";
import { replaceDirectoryAtomically } from "../../../../../src/lib/platform/fs/atomic-directory.ts";
import type {
  DirectoryContent,
  Logger,
  PrivateFileWriter,
} from "../../../../../src/lib/platform/index.ts";
import { JobSupervisor } from "../../../../../src/lib/platform/index.ts";
import { realClock } from "../../../../../src/lib/platform/time/clock.ts";
import type { TaskVolume } from "../../../../../src/model/workload/index.ts";
import { FileVolumeWriter } from "../../../../../src/workloads/agent/tasks/file-volumes.ts";
import type { TaskFields } from "../../../../../src/workloads/agent/tasks/task-data.ts";
import { TaskFileStore } from "../../../../../src/workloads/agent/tasks/task-files.ts";
import { ManualClock } from "../../../../support/manual-clock.ts";
import { createTempDirectory, removeDirectory } from "../../../../support/processes.ts";
import { dataRow, supervisedTask } from "./supervised.ts";

/** Returns a volume with several copies of the config `c`. */
function createVolume(Name: string, copies: number): TaskVolume {
  const Data = { Kind: "config", Name: "c" } as const;
  const Files = Array.from({ length: copies }, (_, at) => ({ Path: `${at}`, Mode: 0o644, Data }));
  return { Name, Files };
}

/** Writes volumes that are mounted at their names, and returns their contents and the error. */
async function writeVolumes(Volumes: readonly TaskVolume[], entries: Record<string, string>) {
  const written = new Map<string, DirectoryContent>();
  const files = {
    createMemoryDirectory: async () => undefined,
    measureRoom: async () => [],
    makeDirectory: async () => undefined,
    replaceDirectory: async (path: string, content: DirectoryContent) =>
      written.set(basename(path), content),
  } as unknown as PrivateFileWriter;
  const getIdOffset = async () => ({ uid: 0, gid: 0 });
  const store = new TaskFileStore(files, {
    nodeId: "n",
    onDisk: "/files",
    getIdOffset,
    clock: realClock,
    hostFiles: { size: async () => undefined },
  });
  using writer = new FileVolumeWriter(store, files, {
    clock: new ManualClock(),
    jobs: new JobSupervisor(realClock),
    logger: {} as Logger,
    fetchTokens: async () => ["token"],
  });
  const Mounts = Volumes.map(({ Name }) => ({
    Type: "task" as const,
    Source: Name,
    Target: `/${Name}`,
  }));
  const task = supervisedTask({ Volumes, ContainerSpec: { Mounts } });
  const assigned = { secrets: [], networks: [], configs: [dataRow("c", entries)] };
  const error = await writer.write({ task, assigned }, {} as TaskFields).then(() => "", String);
  return { written, error };
}

describe("a task's file volumes", () => {
  it("share a size limit, but token volumes are still written when it is exceeded", async () => {
    const Tokens = [{ Path: "token", Mode: 0o644, Account: "app", LifetimeSeconds: 600 }];
    const { written, error } = await writeVolumes(
      [createVolume("a", 40), createVolume("b", 40), { Name: "api", Files: [], Tokens }],
      { key: "x".repeat(1_000_000) },
    );
    assert.match(error, /exceed 64 MiB/);
    assert.deepEqual([...written.keys()].sort(), ["volume-a", "volume-api"]);
  });

  it("are not written if they have too many files", async () => {
    const entries = Object.fromEntries(Array.from({ length: 1000 }, (_, index) => [index, ""]));
    const { written, error } = await writeVolumes([createVolume("a", 21)], entries);
    assert.match(error, /more than 20000 files/);
    assert.equal(written.size, 0);
  });

  it("get directories for nested mounts that no file covers", async () => {
    const volumes = ["a", "ab", "a//b/c/", "a/0/d"].map((name) => createVolume(name, 1));
    const { written } = await writeVolumes(volumes, { key: "" });
    assert.deepEqual(written.get("volume-a")?.mountPoints, ["b/c"]);
  });

  it("keep the version names of earlier releases, so that an upgrade rewrites nothing", async (t) => {
    const directory = createTempDirectory("volume");
    t.after(() => removeDirectory(directory));
    const files = ["a", "b"].map((path) => ({ path, base64: "AAAA".repeat(50_000), mode: 0o644 }));
    const content = { files, mountPoints: ["c"], gid: -1 };
    await replaceDirectoryAtomically(directory, content, new TimeSlicer(realClock));
    const digest = createHash("sha256").update(JSON.stringify(content)).digest("hex");
    assert.equal(await readlink(`${directory}/..data`), `..${digest.slice(0, 16)}`);
  });
});
