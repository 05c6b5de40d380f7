import { type CommandGroup, createLeafCommand } from "../tree.ts";

export const migrateCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Moves a datacenter from Consul to Kvorum, or back",
  usage: "migrate <subcommand> [options]",
  help: 'Start with "kvorum migrate check", which changes nothing.',
  commands: {
    check: createLeafCommand(
      "Reports what a move from Consul needs and loses",
      async () => (await import("./check.ts")).migrateCheckCommand,
    ),
    cutover: createLeafCommand(
      "Switches all agents to the other store",
      async () => (await import("./cutover.ts")).migrateCutoverCommand,
    ),
    export: createLeafCommand(
      "Returns this host's registrations to Consul's data directory",
      async () => (await import("./export.ts")).migrateExportCommand,
    ),
    status: createLeafCommand(
      "Shows the active store and what prevents a cutover",
      async () => (await import("./cutover.ts")).migrateStatusCommand,
    ),
  },
};
