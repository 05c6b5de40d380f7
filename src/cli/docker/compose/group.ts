import { type CommandGroup, createLeafCommand } from "../../tree.ts";

/** Flags without a value that can precede the command's name. */
const SWITCHES = /^--?(dry-run|h|help|all-resources|compatibility)$/;

export const composeCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Runs a Compose project on the cluster",
  usage: "compose [options] <subcommand> [options] [args]",
  help: "Reads the Compose files in the current directory as docker compose does. For example:\n\n    $ kvorum compose up -d\n    $ kvorum compose -f compose.yaml -f production.yaml up --dry-run",
  normalizeArgs: moveLeadingFlags,
  commands: {
    build: createLeafCommand(
      "Build the images of services",
      async () => (await import("./build.ts")).composeBuildCommand,
    ),
    config: createLeafCommand(
      "Validate and print the merged project",
      async () => (await import("./config.ts")).composeConfigCommand,
    ),
    down: createLeafCommand(
      "Remove a project, but keep its volumes",
      async () => (await import("./down.ts")).composeDownCommand,
    ),
    kill: createLeafCommand(
      "Kill services, or send them a signal",
      async () => (await import("./run-state.ts")).composeKillCommand,
    ),
    logs: createLeafCommand(
      "Print the logs of a project",
      async () => (await import("./logs.ts")).composeLogsCommand,
    ),
    ps: createLeafCommand(
      "List the tasks of a project",
      async () => (await import("./ps.ts")).composePsCommand,
    ),
    restart: createLeafCommand(
      "Restart services",
      async () => (await import("./run-state.ts")).composeRestartCommand,
    ),
    rm: createLeafCommand(
      "Remove stopped services",
      async () => (await import("./run-state.ts")).composeRmCommand,
    ),
    start: createLeafCommand(
      "Start stopped services",
      async () => (await import("./run-state.ts")).composeStartCommand,
    ),
    stop: createLeafCommand(
      "Stop services",
      async () => (await import("./run-state.ts")).composeStopCommand,
    ),
    up: createLeafCommand(
      "Create or update the services of a project",
      async () => (await import("./up.ts")).composeUpCommand,
    ),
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
