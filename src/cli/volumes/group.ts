import type { CommandGroup } from "../tree.ts";

export const volumeCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Manages the data that workloads keep on nodes",
  usage: "volume <subcommand> [options] [args]",
  help: "A volume is data on one node: a Docker volume, a Compose project's directory or a Kubernetes claim. Refer to it by name, by NAME@NODE or by ID.",
  commands: {},
};
