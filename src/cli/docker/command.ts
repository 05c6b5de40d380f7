import { Client, getEnvVariable } from "../../api/client/index.ts";
import { FileError } from "../../lib/util/file-error.ts";
import { CLIENT_FLAGS, createClientFromFlags } from "../api-flags.ts";
import {
  type CommandDeclaration,
  type CommandSyntax,
  describeMisplacedArguments,
  parseUsage,
} from "../arguments.ts";
import type { Terminal } from "../command.ts";
import { failCommand } from "../command-helpers.ts";
import { DEFAULT_CONTEXT } from "../context/store.ts";
import { withEscapedOutput } from "../escape.ts";
import { FlagError, type FlagSet, HelpRequest } from "../flags.ts";
import { createCommandFlags, describeIgnoredInput } from "../ignored-input.ts";
import { wrapText } from "../usage.ts";
import { ENGINE_API_PREFIX, EngineApiClient, EngineResponseError } from "./engine-api.ts";
import { type DockerFlag, parseDockerFlags } from "./flags.ts";
import { findFlagAlternative } from "./unsupported.ts";

/** The context passed to a Docker-style command. */
export interface DockerCommandContext {
  readonly flags: FlagSet;
  readonly args: readonly string[];
  readonly terminal: Terminal;
  readonly api: EngineApiClient;
}

/** A command whose flags, messages and exit codes follow the Docker CLI. */
export interface DockerCommand extends CommandDeclaration {
  readonly help: string;
  readonly flags: readonly DockerFlag[];
  /** Whether to print control characters in the output without escaping them. */
  readonly hasRawOutput?: boolean;
  /** Whether the command must work even if the selected context is missing or invalid. */
  readonly ignoresContext?: boolean;
  readonly execute: (call: DockerCommandContext) => Promise<number>;
}

/** Connection flags for the agent's HTTP API or a Docker Engine API endpoint. */
const CONNECTION_FLAGS: readonly DockerFlag[] = [
  ...CLIENT_FLAGS,
  {
    name: "engine-api",
    kind: "string",
    value: "address",
    help: "Engine API endpoint to use instead of the agent's HTTP API: unix:///PATH or tcp://HOST:PORT, as set by the agent's -engine-api. Can also be set with KVORUM_ENGINE_API.",
  },
];

/** Docker's exit code for invalid flags. */
const BAD_FLAGS = 125;

export async function runDockerCommand(
  command: DockerCommand,
  args: readonly string[],
  rawTerminal: Terminal,
): Promise<number> {
  const terminal = command.hasRawOutput === true ? rawTerminal : withEscapedOutput(rawTerminal);
  const syntax = parseUsage(command.usage);
  const { name } = syntax;
  const specs = [...command.flags, ...CONNECTION_FLAGS];
  try {
    const parsed = parseDockerFlags(specs, args, {
      interspersed: syntax.programIndex === undefined,
      findAlternative: (flag) =>
        flag.startsWith("-") ? findFlagAlternative(name, flag) : undefined,
    });
    const misplaced = describeMisplacedArguments(syntax, specs, parsed);
    const countError = validateArgumentCount(syntax, parsed.rest.length);
    if (countError !== undefined) {
      terminal.error(
        `"kvorum ${name}" ${countError}.\nSee 'kvorum ${name} --help'.\n\nUsage:  kvorum ${command.usage}\n\n${command.help.split("\n")[0]}`,
      );
      for (const sentence of misplaced) terminal.error(`\n${sentence}`);
      return 1;
    }
    const ignored = misplaced[0] ?? describeIgnoredInput(command, specs, parsed, "--");
    if (ignored !== undefined) throw new FlagError(ignored);
    const flags = createCommandFlags(command, parsed);
    const socket = flags.string("engine-api", getEnvVariable(terminal.env, "ENGINE_API") ?? "");
    const env = {
      ...terminal.env,
      ...(command.ignoresContext && { KVORUM_CONTEXT: DEFAULT_CONTEXT }),
    };
    using client =
      socket === ""
        ? await createClientFromFlags(flags.without("namespace"), { ...rawTerminal, env })
        : new Client({ address: socket.replace(/^tcp:/, "http:") });
    return await command.execute({
      flags,
      args: parsed.rest,
      terminal,
      api: new EngineApiClient(client, socket === "" ? ENGINE_API_PREFIX : ""),
    });
  } catch (error) {
    if (error instanceof HelpRequest) {
      terminal.write(formatDockerHelp(command));
      return 0;
    }
    if (error instanceof FlagError) {
      terminal.error(`${error.message}\nSee 'kvorum ${name} --help'.`);
      return BAD_FLAGS;
    }
    if (error instanceof Error && "code" in error && error.code === "ECONNRESET")
      return failCommand(
        terminal,
        "Error: the connection to the agent was closed before the response ended",
      );
    if (!(error instanceof EngineResponseError || error instanceof FileError)) throw error;
    terminal.error(error instanceof FileError ? error.message : error.displayMessage);
    return 1;
  }
}

function formatDockerHelp({ usage, help, flags }: DockerCommand): string {
  const list = (specs: readonly DockerFlag[]): string => {
    const names = specs.map(({ name, short, kind, value }) => {
      const placeholder =
        kind === "bool" ? "" : ` ${value ?? (kind === "strings" ? "list" : kind)}`;
      return `${short === undefined ? "    " : `-${short}, `}--${name}${placeholder}`;
    });
    const width = Math.max(...names.map((text) => text.length)) + 3;
    return specs
      .map(
        ({ help: about }, at) =>
          `  ${(names[at] ?? "").padEnd(width)}${wrapText(about, 100 - width).join(`\n  ${" ".repeat(width)}`)}`,
      )
      .join("\n");
  };
  const own = flags.length === 0 ? "" : `\nOptions:\n${list(flags)}\n`;
  return `Usage: kvorum ${usage}\n\n${help}\n${own}\nConnection options:\n${list(CONNECTION_FLAGS)}\n`;
}

/** Returns Docker's error for a wrong number of arguments, or `undefined` if it is valid. */
function validateArgumentCount(syntax: CommandSyntax, count: number): string | undefined {
  const minArgs = syntax.required.length;
  const maxArgs = syntax.maxCount;
  if (count >= minArgs && count <= maxArgs) return undefined;
  const formatCount = (number: number): string => `${number} argument${number === 1 ? "" : "s"}`;
  if (minArgs === maxArgs)
    return minArgs === 0 ? "accepts no arguments" : `requires exactly ${formatCount(minArgs)}`;
  if (count < minArgs)
    return maxArgs === Number.POSITIVE_INFINITY
      ? `requires at least ${formatCount(minArgs)}`
      : `requires at least ${minArgs} and at most ${formatCount(maxArgs)}`;
  return `requires at most ${formatCount(maxArgs)}`;
}
