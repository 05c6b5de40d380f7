import { BadRequestError } from "../../lib/util/errors.ts";
import type { DockerCall, DockerCommand } from "./command.ts";
import type { DockerFlag } from "./flags.ts";
import { WITH_REGISTRY_AUTH } from "./registry-auth.ts";

const FILES: DockerFlag = { name: "compose-file", short: "c", kind: "strings", help: 'Path to a Compose file, or "-" to read from stdin' };

export const stackDeploy: DockerCommand = {
  usage: "stack deploy [OPTIONS] STACK",
  help: `Deploy a new stack or update an existing stack

Several files are laid over each other: what a later one says counts.`,
  flags: [
    FILES,
    { name: "detach", short: "d", kind: "bool", help: "Exit immediately; the command never waits for the services to converge" },
    { name: "prune", kind: "bool", help: "Prune services that are no longer referenced" },
    { name: "resolve-image", kind: "string", help: 'Taken for the sake of scripts ("always", "changed", "never"): images are used as they are named' },
    WITH_REGISTRY_AUTH,
  ],
  least: 1,
  most: 1,
  async run(call) {
    const [name = ""] = call.args;
    if (!/\S/.test(name)) throw new BadRequestError(`invalid stack name: ${JSON.stringify(name)}`);
    const resolves = call.flags.string("resolve-image", "always");
    if (!["always", "changed", "never"].includes(resolves)) throw new BadRequestError(`Invalid option ${resolves} for flag --resolve-image`);
    const stack = await loaded(call);
    const { deploy } = await import("./compose/deploy.ts");
    await deploy({ call, stack, name, prunes: call.flags.bool("prune") });
    return 0;
  },
};

export const stackConfig: DockerCommand = {
  usage: "stack config [OPTIONS]",
  help: "Outputs the final config file, after doing merges and interpolations",
  flags: [FILES],
  least: 0,
  most: 0,
  async run(call) {
    const { compose } = await loaded(call);
    const { composeText } = await import("./compose/print.ts");
    call.terminal.write(composeText(compose));
    return 0;
  },
};

/** What the files say. Keys that have no effect are named. */
async function loaded({ flags, terminal }: DockerCall): Promise<import("./compose/load.ts").Stack> {
  const files = flags.strings("compose-file");
  if (files.length === 0) throw new BadRequestError("Please specify a Compose file (with --compose-file)");
  const [{ loadStack }, { WITHOUT_EFFECT }] = await Promise.all([import("./compose/load.ts"), import("./compose/schema.ts")]);
  const stack = await loadStack(files, terminal);
  const services = Object.values(stack.compose.services ?? {});
  const ignored = WITHOUT_EFFECT.filter((key) => services.some((service) => service[key] !== undefined));
  if (ignored.length > 0) terminal.error(`Ignoring unsupported options: ${ignored.join(", ")}\n`);
  return stack;
}
