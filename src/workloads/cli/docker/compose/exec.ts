import type { DockerCommand } from "../../../../cli/docker/command.ts";
import type { DockerFlag } from "../../../../cli/docker/flags.ts";
import type { FlagSet } from "../../../../cli/flags.ts";
import { openHttpStream, runTaskAction } from "../stream-api.ts";
import { resolveVariables, runSession } from "../task-session.ts";
import { PROJECT_FLAGS } from "./project.ts";
import { warnAboutEditedFiles } from "./publish-files.ts";
import { findRunningReplica, INDEX_FLAG } from "./selection.ts";

/** The flags that `exec` and `run` share. */
export const PROGRAM_FLAGS: readonly DockerFlag[] = [
  { name: "detach", short: "d", kind: "bool", help: "Run the command in the background" },
  { name: "env", short: "e", kind: "strings", help: "Set environment variables" },
  { name: "interactive", short: "i", kind: "bool", help: "Pass standard input (default true)" },
  { name: "no-tty", short: "T", kind: "bool", help: "Do not allocate a pseudo-TTY" },
  { name: "no-TTY", kind: "bool", help: "The same as --no-tty" },
  { name: "tty", short: "t", kind: "bool", help: "Allocate a pseudo-TTY (default in a terminal)" },
  { name: "user", short: "u", kind: "string", help: "Run the command as this user" },
  {
    name: "workdir",
    short: "w",
    kind: "string",
    mayBeEmpty: true,
    help: "Working directory of the command",
  },
];

export const composeExecCommand: DockerCommand = {
  usage: "compose exec [OPTIONS] SERVICE COMMAND [ARG...]",
  writes: true,
  help: "Run a command in a running replica, on any node",
  flags: [...PROJECT_FLAGS, ...PROGRAM_FLAGS, INDEX_FLAG],
  hasRawOutput: true,
  async execute(call) {
    const { api, flags, terminal } = call;
    const [key = "", ...command] = call.args;
    const { task } = await findRunningReplica(call, key);
    await warnAboutEditedFiles(terminal, task);
    const program = {
      ...chooseStreams(flags),
      command: command[0] === "--" ? command.slice(1) : command,
      env: resolveVariables(flags.strings("env"), terminal),
      user: flags.string("user"),
      directory: flags.string("workdir"),
    };
    if (flags.bool("detach")) {
      await runTaskAction(api.client, task.id, { kind: "spawn", ...program });
      return 0;
    }
    const action = { kind: "exec", ...program } as const;
    return runSession(
      await openHttpStream(api.client, { taskId: task.id, action }),
      action,
      terminal,
    );
  },
};

/** Allocates a TTY only between two terminals, so that pipes pass their bytes unchanged. */
export function chooseStreams(flags: FlagSet): { readonly stdin: boolean; readonly tty: boolean } {
  if (flags.bool("detach")) return { stdin: false, tty: false };
  const stdin = flags.bool("interactive", true);
  const isRefused = flags.bool("no-tty") || flags.bool("no-TTY");
  const isWanted = flags.bool("tty", process.stdout.isTTY === true) && !isRefused;
  return { stdin, tty: isWanted && (process.stdin.isTTY === true || !stdin) };
}
