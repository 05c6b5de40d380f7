import type { DockerCommand, DockerCommandContext } from "../../../cli/docker/command.ts";
import {
  type EngineApiClient,
  type EngineCollections,
  EngineResponseError,
} from "../../../cli/docker/engine-api.ts";
import { FlagError } from "../../../cli/flags.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { EngineTask, ExecAction } from "../../../model/workload/index.ts";
import { openHttpStream } from "./stream-api.ts";
import { resolveVariables, runSession } from "./task-session.ts";

export const serviceExecCommand: DockerCommand = {
  usage: "service exec [OPTIONS] SERVICE|SERVICE.SLOT|TASK COMMAND [ARG...]",
  writes: true,
  help: "Run a command in a running task on any node",
  flags: [
    { name: "container", kind: "string", help: "Container of the task (default: the main one)" },
    { name: "env", short: "e", kind: "strings", help: "Set environment variables" },
    { name: "interactive", short: "i", kind: "bool", help: "Pass standard input to the command" },
    { name: "tty", short: "t", kind: "bool", help: "Allocate a pseudo-TTY" },
    {
      name: "user",
      short: "u",
      kind: "string",
      help: "Username or UID (<name|uid>[:<group|gid>])",
    },
    {
      name: "workdir",
      short: "w",
      kind: "string",
      mayBeEmpty: true,
      help: "Working directory of the command",
    },
  ],
  hasRawOutput: true,
  async execute(call) {
    const { api, args, flags, terminal } = call;
    if (!api.isAgentApi)
      throw new FlagError("service exec needs the agent's HTTP API; remove --engine-api");
    const action = buildAction(call);
    if (action.tty && action.stdin && !process.stdin.isTTY)
      throw new FlagError("the input device is not a TTY; remove -t");
    const taskId = await findTask(api, args[0] ?? "");
    const container = flags.string("container") || undefined;
    try {
      const stream = await openHttpStream(api.client, { taskId, container, action });
      return await runSession(stream, action, terminal);
    } catch (error) {
      throw error instanceof KvorumError ? new EngineResponseError(500, error.message) : error;
    }
  },
};

function buildAction({ args, flags, terminal }: DockerCommandContext): ExecAction {
  return {
    kind: "exec",
    command: args.slice(args[1] === "--" ? 2 : 1),
    stdin: flags.bool("interactive"),
    tty: flags.bool("tty"),
    env: resolveVariables(flags.strings("env"), terminal),
    user: flags.string("user"),
    directory: flags.string("workdir"),
  };
}

/** Resolves a name to a task ID. For a service, selects the running task with the lowest slot. */
async function findTask(api: EngineApiClient, name: string): Promise<string> {
  const [, prefix = "", slot = ""] = /^(.+?)\.(\w+)(?:\.\w+)?$/.exec(name) ?? [];
  const service = await findObject(api, "/services", name);
  const parent = service ?? (await findObject(api, "/services", prefix));
  if (parent === undefined) {
    const task = await findObject(api, "/tasks", name);
    if (task === undefined) throw new EngineResponseError(404, `no such task or service: ${name}`);
    return task.ID;
  }
  const tasks = await api.list("/tasks", { filters: { service: [parent.ID] } });
  const isSelected = (task: EngineTask): boolean => {
    const position = task.Slot || (task.NodeID ?? "");
    const fullName = `${prefix}.${position}.${task.ID}`;
    return service !== undefined || (String(position) === slot && fullName.startsWith(name));
  };
  const isStopping = (task: EngineTask): number => Number(task.DesiredState !== "running");
  const [task] = tasks
    .filter((one) => one.Status.State === "running")
    .filter(isSelected)
    .sort((a, b) => isStopping(a) - isStopping(b) || (a.Slot ?? 0) - (b.Slot ?? 0));
  if (task === undefined) throw new EngineResponseError(404, `${name} has no running task`);
  return task.ID;
}

async function findObject<P extends "/services" | "/tasks">(
  api: EngineApiClient,
  path: P,
  name: string,
): Promise<EngineCollections[P] | undefined> {
  try {
    return name === "" ? undefined : await api.inspect(path, name);
  } catch (error) {
    if (error instanceof EngineResponseError && error.status === 404) return undefined;
    throw error;
  }
}
