import { Client, variable } from "../../api/client/index.ts";
import { FileError } from "../../lib/util/file-error.ts";
import { CLIENT_FLAGS, clientOf } from "../api-flags.ts";
import type { Terminal } from "../command.ts";
import { withEscapedOutput } from "../escape.ts";
import { FlagError, Flags, HelpRequest, type ParsedFlags } from "../flags.ts";
import { wrapped } from "../usage.ts";
import { EngineApi, EngineRefusal, HTTP_ROOT } from "./engine-api.ts";
import { type DockerFlag, parseDockerFlags } from "./flags.ts";

/** What a command of the docker command line needs to do its work. */
export interface DockerCall {
  readonly flags: Flags;
  readonly args: readonly string[];
  readonly terminal: Terminal;
  readonly api: EngineApi;
}

/** A command with the flags, words and exit codes that the docker command line has. */
export interface DockerCommand {
  /** As after `Usage: kvorum`. */
  readonly usage: string;
  readonly help: string;
  readonly flags: readonly DockerFlag[];
  /** How many arguments it takes; `most` missing: as many as one likes. */
  readonly least: number;
  readonly most?: number;
  /** The arguments are a program with flags of its own: ours stand before them. */
  readonly runsProgram?: boolean;
  /** Control characters in the output are not escaped. */
  readonly hasRawOutput?: boolean;
  readonly run: (call: DockerCall) => Promise<number>;
}

/** The cluster is asked through an agent's HTTP API, or where one serves Docker's. */
const AGENT: readonly DockerFlag[] = [
  ...CLIENT_FLAGS,
  {
    name: "engine-api",
    kind: "string",
    value: "address",
    help: "Engine API to ask in place of the agent's HTTP API: unix:///PATH or tcp://HOST:PORT, as in the agent's own -engine-api. Also KVORUM_ENGINE_API.",
  },
];

/** Docker's exit code for a command line that it cannot read. */
const BAD_FLAGS = 125;

export async function runDockerCommand(command: DockerCommand, args: readonly string[], rawTerminal: Terminal): Promise<number> {
  const terminal = command.hasRawOutput === true ? rawTerminal : withEscapedOutput(rawTerminal);
  const name = nameOf(command);
  let parsed: ParsedFlags;
  try {
    parsed = parseDockerFlags([...command.flags, ...AGENT], args, { interspersed: command.runsProgram !== true });
  } catch (error) {
    if (error instanceof HelpRequest) {
      terminal.write(dockerHelp(command));
      return 0;
    }
    if (!(error instanceof FlagError)) throw error;
    terminal.error(`${error.message}\nSee 'kvorum ${name} --help'.`);
    return BAD_FLAGS;
  }
  const wrong = countFault(command, parsed.rest.length);
  if (wrong !== undefined) {
    terminal.error(`"kvorum ${name}" ${wrong}.\nSee 'kvorum ${name} --help'.\n\nUsage:  kvorum ${command.usage}\n\n${firstLine(command.help)}`);
    return 1;
  }
  const flags = new Flags(parsed);
  const socket = flags.string("engine-api", variable(terminal.env, "ENGINE_API") ?? "");
  using client = socket === "" ? await clientOf(flags, terminal) : new Client({ address: socket.replace(/^tcp:/, "http:") });
  try {
    return await command.run({ flags, args: parsed.rest, terminal, api: new EngineApi(client, socket === "" ? HTTP_ROOT : "") });
  } catch (error) {
    if (error instanceof FlagError) {
      terminal.error(`${error.message}\nSee 'kvorum ${name} --help'.`);
      return BAD_FLAGS;
    }
    if (error instanceof Error && "code" in error && error.code === "ECONNRESET") {
      terminal.error("Error: the connection to the agent was closed before the response ended");
      return 1;
    }
    if (!(error instanceof EngineRefusal || error instanceof FileError)) throw error;
    terminal.error(error instanceof FileError ? error.message : error.shown);
    return 1;
  }
}

export function dockerHelp({ usage, help, flags }: DockerCommand): string {
  const list = (specs: readonly DockerFlag[]): string => {
    const names = specs.map(({ name, short, kind, value }) => {
      const placeholder = kind === "bool" ? "" : ` ${value ?? (kind === "strings" ? "list" : kind)}`;
      return `${short === undefined ? "    " : `-${short}, `}--${name}${placeholder}`;
    });
    const width = Math.max(...names.map((text) => text.length)) + 3;
    return specs.map(({ help: about }, at) => `  ${(names[at] ?? "").padEnd(width)}${wrapped(about, 100 - width).join(`\n  ${" ".repeat(width)}`)}`).join("\n");
  };
  const own = flags.length === 0 ? "" : `\nOptions:\n${list(flags)}\n`;
  return `Usage: kvorum ${usage}\n\n${help}\n${own}\nWhich agent to ask:\n${list(AGENT)}\n`;
}

function nameOf({ usage }: DockerCommand): string {
  return (/^[a-z -]+(?= )/.exec(usage) ?? [usage])[0];
}

function firstLine(text: string): string {
  return text.split("\n")[0] ?? "";
}

function countFault({ least, most }: DockerCommand, count: number): string | undefined {
  if (count >= least && (most === undefined || count <= most)) return undefined;
  const many = (number: number): string => `${number} argument${number === 1 ? "" : "s"}`;
  if (least === most) return least === 0 ? "accepts no arguments" : `requires exactly ${many(least)}`;
  if (count < least) return most === undefined ? `requires at least ${many(least)}` : `requires at least ${least} and at most ${many(most)}`;
  return `requires at most ${many(most ?? 0)}`;
}
