import { lstatSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, posix, resolve } from "node:path";
import type { DockerCommand, DockerCommandContext } from "../../../../cli/docker/command.ts";
import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import { toFileError } from "../../../../lib/util/file-error.ts";
import {
  isOneOff,
  type PathStat,
  type TaskRow,
  type TaskStream,
} from "../../../../model/workload/index.ts";
import { createPathPacker, unpackPath } from "../../../agent/archive/index.ts";
import { openHttpStream, runTaskAction } from "../stream-api.ts";
import { runSession } from "../task-session.ts";
import { DRY_RUN_FLAG, getComposeServiceName, PROJECT_FLAGS } from "./project.ts";
import {
  filterByIndex,
  INDEX_FLAG,
  isTaskRunning,
  listReplicas,
  selectServices,
} from "./selection.ts";

/** The argument that stands for a tar archive on standard input or output. */
const STANDARD_STREAM = "-";

export const composeCpCommand: DockerCommand = {
  usage: "compose cp [OPTIONS] SERVICE:SOURCE DESTINATION | SOURCE SERVICE:DESTINATION",
  writes: true,
  help: 'Copy files between a service and this machine\n\nFiles are copied from the first replica, and to all replicas. A local path of "-" is a tar archive on standard input or output.',
  flags: [
    ...PROJECT_FLAGS,
    DRY_RUN_FLAG,
    INDEX_FLAG,
    { name: "all", kind: "bool", help: "Include the jobs of compose run" },
    { name: "archive", short: "a", kind: "bool", help: "Give the files to the container's user" },
    { name: "follow-link", short: "L", kind: "bool", help: "Follow a symbolic link in SOURCE" },
  ],
  hasRawOutput: true,
  async execute(call) {
    const [source, destination] = [parseLocation(call.args[0]), parseLocation(call.args[1])];
    if ((source.key === "") === (destination.key === ""))
      throw new BadRequestError("Exactly one of the two paths must begin with SERVICE:");
    if (source.path === "" || destination.path === "")
      throw new BadRequestError("A path cannot be empty");
    const tasks = await selectTasks(call, source.key || destination.key);
    if (call.flags.bool("dry-run")) {
      call.terminal.error(`Would copy ${call.args.join(" to ")}`);
      return 0;
    }
    try {
      if (source.key !== "")
        return await copyFromTask(call, tasks[0], source.path, destination.path);
      if (source.path === STANDARD_STREAM)
        await upload(call, tasks, destination.path, process.stdin);
      else for (const task of tasks) await copyToTask(call, task, source.path, destination.path);
      return 0;
    } catch (error) {
      if (error instanceof KvorumError || !(error instanceof Error && "syscall" in error))
        throw error;
      throw toFileError(error, "copy", source.key === "" ? source.path : destination.path);
    }
  },
};

/** Splits `SERVICE:PATH`. The key of a local path is empty. */
function parseLocation(text = ""): { readonly key: string; readonly path: string } {
  const [, key = "", path = text] = /^([^./:][^/:]*):(.*)$/s.exec(text) ?? [];
  return { key, path };
}

async function selectTasks(
  call: DockerCommandContext,
  key: string,
): Promise<readonly [TaskRow, ...TaskRow[]]> {
  const selection = await selectServices(call, [key]);
  const jobs = selection.contents.services.filter(
    (row) => call.flags.bool("all") && isOneOff(row.spec) && getComposeServiceName(row) === key,
  );
  const all = [...selection.services, ...jobs].flatMap((row) =>
    filterByIndex(call, listReplicas(selection, row)),
  );
  const [first, ...others] = all.some(isTaskRunning) ? all.filter(isTaskRunning) : all;
  if (first === undefined) throw new BadRequestError(`no container found for service "${key}"`);
  return [first, ...others];
}

/** Reports whether a path such as `data/.` means the contents of a directory. */
function namesContents(path: string): boolean {
  return /(^|\/)\.$/.test(path) || path === "/";
}

async function statInTask(
  { api }: DockerCommandContext,
  { id }: TaskRow,
  path: string,
): Promise<PathStat | undefined> {
  return JSON.parse(await runTaskAction(api.client, id, { kind: "stat", path })) ?? undefined;
}

async function copyFromTask(
  call: DockerCommandContext,
  task: TaskRow,
  source: string,
  destination: string,
): Promise<number> {
  const { api, flags, terminal } = call;
  const given = await statInTask(call, task, source);
  const path = (flags.bool("follow-link") && given?.linkTarget) || source;
  const stat = path === source ? given : await statInTask(call, task, path);
  if (stat === undefined)
    throw new BadRequestError(`Could not find the file ${path} in ${task.serviceName}`);
  const request = { taskId: task.id, action: { kind: "download", path } } as const;
  if (destination === STANDARD_STREAM) {
    const stream = await openHttpStream(api.client, request);
    return runSession(stream, { stdin: false, tty: false }, terminal);
  }
  const existing = statSync(destination, { throwIfNoEntry: false });
  if (existing === undefined && destination.endsWith("/") && !stat.isDirectory)
    throw new BadRequestError(`The directory ${destination} does not exist`);
  const base = existing === undefined ? resolve(destination) : realpathSync(destination);
  const isInside = existing?.isDirectory() === true;
  // The name is taken from the user's own path, so that the archive cannot choose it.
  const ownName = namesContents(source) ? "." : posix.basename(posix.resolve("/", source));
  const stream = await openHttpStream(api.client, request);
  using _interrupt = terminal.onInterrupt(() => void stream.close());
  try {
    const warnings = await unpackPath(stream.readData(), {
      name: namesContents(path) ? "." : posix.basename(posix.resolve("/", path)),
      destination: isInside ? join(base, ownName) : base,
      workDirectory: isInside ? base : dirname(base),
    });
    for (const warning of warnings) terminal.error(`Warning: ${warning}`);
    return 0;
  } finally {
    await stream.close();
  }
}

async function copyToTask(
  call: DockerCommandContext,
  task: TaskRow,
  source: string,
  destination: string,
): Promise<void> {
  const followsLink = call.flags.bool("follow-link") || /\/\.?$/.test(source);
  const path = followsLink ? realpathSync(source) : resolve(source);
  const isDirectory = lstatSync(path).isDirectory();
  const given = await statInTask(call, task, destination);
  const target = given?.linkTarget || destination;
  const existing = target === destination ? given : await statInTask(call, task, target);
  if (existing?.isDirectory === false && isDirectory)
    throw new BadRequestError(`Cannot copy a directory to the file ${destination}`);
  if (existing === undefined && destination.endsWith("/") && !isDirectory)
    throw new BadRequestError(`The directory ${destination} does not exist in ${task.serviceName}`);
  const [directory, name] = existing?.isDirectory
    ? [target, namesContents(source) ? "." : basename(resolve(source))]
    : [posix.dirname(target), posix.basename(target)];
  const packer = createPathPacker(path, name);
  await upload(call, [task], directory, packer.pack());
  for (const warning of packer.warnings.list()) call.terminal.error(`Warning: ${warning}`);
}

/** Extracts a tar archive into a directory of each task. */
async function upload(
  { api, flags }: DockerCommandContext,
  tasks: readonly TaskRow[],
  path: string,
  archive: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
): Promise<void> {
  const action = { kind: "upload", path, asContainerUser: flags.bool("archive") } as const;
  const streams: TaskStream[] = [];
  try {
    for (const { id } of tasks)
      streams.push(await openHttpStream(api.client, { taskId: id, action }));
    for await (const data of archive) {
      await Promise.all(streams.map((stream) => stream.send([{ kind: "data", data }])));
      if (streams.every(({ signal }) => signal.aborted)) break;
    }
    await Promise.all(streams.map((stream) => stream.send([{ kind: "end" }])));
    for (const stream of streams) await stream.readOutput(async () => undefined);
  } finally {
    await Promise.all(streams.map((stream) => stream.close()));
  }
}
