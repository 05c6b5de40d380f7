import type { DockerCommand } from "../../../cli/docker/command.ts";
import type { DockerFlag } from "../../../cli/docker/flags.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import { REGISTRY_AUTH_FLAG } from "./registry-auth.ts";

const FILES: DockerFlag = {
  name: "compose-file",
  short: "c",
  kind: "strings",
  help: 'Path to a Compose file, or "-" to read from stdin',
};

export const stackDeployCommand: DockerCommand = {
  usage: "stack deploy [OPTIONS] STACK",
  writes: true,
  help: "Deploy a new stack or update an existing stack\n\nMultiple Compose files are merged, and later files override earlier ones.",
  flags: [
    FILES,
    {
      name: "detach",
      short: "d",
      kind: "bool",
      help: "Exit immediately instead of waiting for the services to converge (default true)",
    },
    { name: "prune", kind: "bool", help: "Prune services that are no longer referenced" },
    {
      name: "resolve-image",
      kind: "string",
      help: 'Query the registry to resolve tags to digests: "always" (default), "changed" or "never"',
    },
    { name: "quiet", short: "q", kind: "bool", help: "Suppress progress output" },
    REGISTRY_AUTH_FLAG,
  ],
  async execute(call) {
    const [name = ""] = call.args;
    if (!/\S/.test(name)) throw new BadRequestError(`invalid stack name: ${JSON.stringify(name)}`);
    const resolves = call.flags.string("resolve-image", "always");
    if (resolves !== "always" && resolves !== "changed" && resolves !== "never")
      throw new BadRequestError(`Invalid option ${resolves} for flag --resolve-image`);
    return (await import("./compose/stack.ts")).deployStack(call, name, resolves);
  },
};

export const stackConfigCommand: DockerCommand = {
  usage: "stack config [OPTIONS]",
  writes: false,
  help: "Outputs the final config file, after doing merges and interpolations",
  flags: [
    FILES,
    {
      name: "skip-interpolation",
      kind: "bool",
      help: "Merge the files without expanding variables",
    },
  ],
  async execute(call) {
    await (await import("./compose/stack.ts")).printStackConfig(call);
    return 0;
  },
};
