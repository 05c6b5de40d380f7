import { UNSUPPORTED_COMMANDS } from "../../../../cli/docker/unsupported.ts";
import { type CommandGroup, createLeafCommand, fromModule } from "../../../../cli/tree.ts";

const fromLists = fromModule(() => import("./lists.ts"));
const fromRunState = fromModule(() => import("./run-state.ts"));
const fromUp = fromModule(() => import("./up.ts"));

/** Flags without a value that can precede the command's name. */
const SWITCHES = /^--?(dry-run|h|help|all-resources|compatibility)$/;

export const composeCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Runs a Compose project on the cluster",
  usage: "compose [options] <subcommand> [options] [args]",
  help: "Reads the Compose files in the current directory as docker compose does. For example:\n\n    $ kvorum compose up -d\n    $ kvorum compose -f compose.yaml -f production.yaml up --dry-run",
  normalizeArgs: moveLeadingFlags,
  unsupported: UNSUPPORTED_COMMANDS,
  commands: {
    build: createLeafCommand(
      "Build the images of services",
      async () => (await import("./build.ts")).composeBuildCommand,
    ),
    config: createLeafCommand(
      "Validate and print the merged project",
      async () => (await import("./config.ts")).composeConfigCommand,
    ),
    cp: createLeafCommand(
      "Copy files to or from a service",
      async () => (await import("./cp.ts")).composeCpCommand,
    ),
    down: createLeafCommand(
      "Remove a project, but keep its volumes",
      async () => (await import("./down.ts")).composeDownCommand,
    ),
    exec: createLeafCommand(
      "Run a command in a running service",
      async () => (await import("./exec.ts")).composeExecCommand,
    ),
    images: fromLists("composeImagesCommand", "List the images of a project"),
    kill: fromRunState("composeKillCommand", "Kill services, or send them a signal"),
    logs: createLeafCommand(
      "Print the logs of a project",
      async () => (await import("./logs.ts")).composeLogsCommand,
    ),
    ls: fromLists("composeLsCommand", "List projects"),
    port: fromLists("composePortCommand", "Print the published address of a port"),
    ps: createLeafCommand(
      "List the tasks of a project",
      async () => (await import("./ps.ts")).composePsCommand,
    ),
    pull: createLeafCommand(
      "Pull the images of services",
      async () => (await import("./pull.ts")).composePullCommand,
    ),
    restart: fromRunState("composeRestartCommand", "Restart services"),
    rm: fromRunState("composeRmCommand", "Remove stopped services"),
    run: createLeafCommand(
      "Run a one-off command of a service",
      async () => (await import("./run.ts")).composeRunCommand,
    ),
    scale: fromUp("composeScaleCommand", "Set the number of replicas of services"),
    start: fromRunState("composeStartCommand", "Start stopped services"),
    stop: fromRunState("composeStopCommand", "Stop services"),
    top: fromLists("composeTopCommand", "List the processes of a project"),
    up: fromUp("composeUpCommand", "Create or update the services of a project"),
  },
};

/**
 * Reorders the arguments so that the subcommand comes before all flags. A leading `-f` or `-p` gets
 * its long name, because some subcommands use these letters for flags of their own.
 */
function moveLeadingFlags(args: readonly string[]): readonly string[] {
  const leading: string[] = [];
  let index = 0;
  for (let word = args[0]; word?.startsWith("-"); word = args[++index]) {
    const [, letter, attached] = /^-(f|p(?!ro))=?(.+)?$/s.exec(word) ?? [];
    const name = letter === "f" ? "--file" : "--project-name";
    if (letter !== undefined) leading.push(name, attached ?? args[++index] ?? "");
    else if (SWITCHES.test(word) || word.includes("=")) leading.push(word);
    else leading.push(word, args[++index] ?? "");
  }
  const command = args[index];
  return command === undefined ? args : [command, ...leading, ...args.slice(index + 1)];
}
