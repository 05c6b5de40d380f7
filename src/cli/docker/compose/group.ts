import { type CommandGroup, createLeafCommand } from "../../tree.ts";

/** Flags without a value that can precede the command's name. */
const SWITCHES = /^--?(dry-run|h|help)$/;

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
    logs: createLeafCommand(
      "Print the logs of a project",
      async () => (await import("./logs.ts")).composeLogsCommand,
    ),
    ps: createLeafCommand(
      "List the tasks of a project",
      async () => (await import("./ps.ts")).composePsCommand,
    ),
    up: createLeafCommand(
      "Create or update the services of a project",
      async () => (await import("./up.ts")).composeUpCommand,
    ),
  },
};

/**
 * Reorders the arguments so that the subcommand comes before all flags. A leading `-f` is rewritten
 * to `--file`, because after the subcommand it could mean `--follow`.
 */
function moveLeadingFlags(args: readonly string[]): readonly string[] {
  const leading: string[] = [];
  let index = 0;
  for (let word = args[0]; word?.startsWith("-"); word = args[++index]) {
    const attachedFile = /^-f=?(.+)$/s.exec(word)?.[1];
    const isComplete = SWITCHES.test(word) || word.includes("=") || /^-p(?!ro)./.test(word);
    if (attachedFile !== undefined) leading.push(`--file=${attachedFile}`);
    else if (isComplete) leading.push(word);
    else leading.push(word === "-f" ? "--file" : word, args[++index] ?? "");
  }
  const command = args[index];
  return command === undefined ? args : [command, ...leading, ...args.slice(index + 1)];
}
