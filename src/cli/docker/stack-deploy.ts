import { BadRequestError } from "../../lib/util/errors.ts";
import type { DockerCommand, DockerCommandContext } from "./command.ts";
import type { DockerFlag } from "./flags.ts";
import { REGISTRY_AUTH_FLAG } from "./registry-auth.ts";

const FILES: DockerFlag = {
  name: "compose-file",
  short: "c",
  kind: "strings",
  help: 'Path to a Compose file, or "-" to read from stdin',
};

export const stackDeploy: DockerCommand = {
  usage: "stack deploy [OPTIONS] STACK",
  help: "Deploy a new stack or update an existing stack\n\nMultiple Compose files are merged, and later files override earlier ones.",
  flags: [
    FILES,
    {
      name: "detach",
      short: "d",
      kind: "bool",
      help: "Exit immediately; the command never waits for the services to converge",
    },
    { name: "prune", kind: "bool", help: "Prune services that are no longer referenced" },
    {
      name: "resolve-image",
      kind: "string",
      help: 'Accepted for compatibility ("always", "changed", "never"); image names are always used as written',
    },
    REGISTRY_AUTH_FLAG,
  ],
  minArgs: 1,
  most: 1,
  async run(call) {
    const [name = ""] = call.args;
    if (!/\S/.test(name)) throw new BadRequestError(`invalid stack name: ${JSON.stringify(name)}`);
    const resolves = call.flags.string("resolve-image", "always");
    if (!["always", "changed", "never"].includes(resolves))
      throw new BadRequestError(`Invalid option ${resolves} for flag --resolve-image`);
    const stack = await loadComposeFiles(call);
    const { deployStack: deploy } = await import("./compose/deploy.ts");
    await deploy({ call, stack, name, prunes: call.flags.bool("prune") });
    return 0;
  },
};

export const stackConfig: DockerCommand = {
  usage: "stack config [OPTIONS]",
  help: "Outputs the final config file, after doing merges and interpolations",
  flags: [FILES],
  minArgs: 0,
  most: 0,
  async run(call) {
    const { compose } = await loadComposeFiles(call);
    const { formatComposeFile: composeText } = await import("./compose/print.ts");
    call.terminal.write(composeText(compose));
    return 0;
  },
};

/** Loads the Compose files and warns about ignored keys. */
async function loadComposeFiles({
  flags,
  terminal,
}: DockerCommandContext): Promise<import("./compose/load.ts").Stack> {
  const files = flags.strings("compose-file");
  if (files.length === 0)
    throw new BadRequestError("Please specify a Compose file (with --compose-file)");
  const [{ loadStack }, { IGNORED_SERVICE_KEYS: WITHOUT_EFFECT }] = await Promise.all([
    import("./compose/load.ts"),
    import("./compose/schema.ts"),
  ]);
  const stack = await loadStack(files, terminal);
  const services = Object.values(stack.compose.services ?? {});
  const ignored = WITHOUT_EFFECT.filter((key) =>
    services.some((service) => service[key] !== undefined),
  );
  if (ignored.length > 0) terminal.error(`Ignoring unsupported options: ${ignored.join(", ")}\n`);
  return stack;
}
