import { isTransient, limitConnections, StatusError } from "../../api/client/index.ts";
import { mirrorLayers, parseLayers } from "../../api/mirror/index.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import type { AdvisingClient } from "../advising-client.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { runWithClient } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { FlagSet } from "../flags.ts";
import { COMMON_FOREIGN_FLAGS } from "../foreign-flags.ts";
import { LAYER_LISTS_FLAG, parseListStyle } from "../keys/tree.ts";
import { SupervisedProgram } from "../program/supervised-program.ts";
import { DeferredSaves } from "./deferred-saves.ts";
import { SettingsTrial } from "./settings-trial.ts";
import { buildVariables, type NamingOptions } from "./variables.ts";

const DEFAULT_WAIT_MS = 1_000;
const DEFAULT_KILL_TIMEOUT_MS = 30_000;
const MAX_DURATION_MS = 24 * 3_600_000;
const NS_PER_MS = 1_000_000;

export const envCommand: Command = {
  usage: "env [options] COMMAND...",
  writes: false,
  argumentMessages: { missing: "Missing the program to run. Name it after --" },
  help: "Runs a program with settings in its environment, without a shell: db.host becomes DB_HOST. Restarts it when a variable changes, forwards signals to it, and exits with its status. The program keeps running while the settings are unreadable or invalid:\n\n    $ kvorum env -from=shop/settings -from=optional:shop/override -- python3 app.py",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    {
      name: "allow",
      kind: "strings",
      value: "name",
      help: "Lets a setting replace this inherited variable, or set one that loads code, such as LD_PRELOAD. Can be repeated.",
    },
    {
      name: "cache-file",
      kind: "string",
      value: "path",
      help: "Saves the last settings that worked, and starts from them if the stored ones are unreadable or invalid.",
    },
    {
      name: "from",
      kind: "strings",
      value: "layer",
      help: "A document, or a folder that ends in /. With optional: before its name, it may be missing. Can be repeated, and later layers win.",
    },
    {
      name: "kill-timeout",
      kind: "duration",
      help: "The time between SIGTERM and SIGKILL in a restart. Defaults to 30s.",
    },
    LAYER_LISTS_FLAG,
    {
      name: "once",
      kind: "bool",
      help: "Reads the settings once, and never restarts the program.",
    },
    { name: "prefix", kind: "string", help: "Precedes the name of each variable, such as SHOP_." },
    {
      name: "wait",
      kind: "duration",
      help: "Restarts once the settings have not changed for this long, or after four times as long. Defaults to 1s.",
    },
  ],
  foreignFlags: new Map([
    ...COMMON_FOREIGN_FLAGS,
    ["upcase", "Omit -upcase. The names of variables are always in upper case"],
  ]),
  run: runWithClient("Error", runProgram),
};

async function runProgram(
  client: AdvisingClient,
  flags: FlagSet,
  terminal: Terminal,
): Promise<number> {
  const naming = parseNaming(flags, terminal);
  if (!flags.has("from")) throw new BadRequestError("Name the settings with -from");
  if (flags.rest[0] === "") throw new BadRequestError("The name of the program is empty");
  const layers = parseLayers(flags.strings("from"), parseListStyle(flags));
  const log = (message: string): void =>
    terminal.error(`kvorum env: ${escapeToSingleLine(message)}`);
  await using saves = new DeferredSaves();
  using program = new SupervisedProgram({
    words: flags.rest,
    killTimeoutMs: readDurationMs(flags, "kill-timeout", DEFAULT_KILL_TIMEOUT_MS),
    terminal,
    log,
  });
  using trial = new SettingsTrial({
    program,
    buildEnvironment: (variables) => ({ ...terminal.env, ...Object.fromEntries(variables) }),
    waitMs: readDurationMs(flags, "wait", DEFAULT_WAIT_MS),
    log,
    onConfirmed: (variables) => saves.release(variables),
  });
  limitConnections(client);
  try {
    await using settings = await mirrorLayers(
      client,
      layers,
      (merged) => buildVariables(merged, naming),
      {
        cacheFile: flags.string("cache-file"),
        signal: program.stopped,
        onChange: (variables) => trial.update(variables),
        deferSave: (variables, save) => saves.hold(variables, save),
        ...createErrorLog(client, log),
      },
    );
    if (flags.bool("once")) await settings[Symbol.asyncDispose]();
    // From here on, the exit code is the program's, so advice about a request would mislead.
    client.stopAdvising();
    return await trial.run(settings.value);
  } catch (error) {
    if (program.stopped.aborted) return program.stopExitCode;
    if (!(error instanceof StatusError)) throw error;
    throw new KvorumError(error.code, client.describeError(error), { cause: error });
  }
}

function parseNaming(flags: FlagSet, { env }: Terminal): NamingOptions {
  const prefix = flags.string("prefix");
  // In envconsul, this flag names the keys.
  if (prefix.includes("/"))
    throw new BadRequestError(
      `-prefix precedes the names of variables. To read a folder, use -from=${prefix.replace(/\/*$/, "/")}`,
    );
  if (flags.has("prefix") && !/^[A-Za-z_]\w*$/.test(prefix))
    throw new BadRequestError("-prefix must be a letter or _, followed by letters, digits and _");
  return { prefix, inherited: env, allowed: flags.strings("allow") };
}

function readDurationMs(flags: FlagSet, name: string, defaultMs: number): number {
  const ms = (flags.number(name) ?? defaultMs * NS_PER_MS) / NS_PER_MS;
  if (ms < 0 || ms > MAX_DURATION_MS) throw new BadRequestError(`-${name} must be from 0s to 24h`);
  return ms;
}

/** Returns callbacks that log each failure once, although its request is retried every second. */
function createErrorLog(
  client: AdvisingClient,
  log: (message: string) => void,
): {
  readonly onError: (error: KvorumError) => void;
  readonly onRecovery: () => void;
} {
  const loggedKinds = new Set<string>();
  return {
    onError(error) {
      const kind = isTransient(error) ? "unavailable" : error.code;
      // The mirror reports invalid settings only if the reason is new.
      if (kind !== "config" && loggedKinds.has(kind)) return;
      loggedKinds.add(kind);
      log(`Using the last valid settings. ${client.describeError(error)}`);
    },
    onRecovery() {
      loggedKinds.clear();
      log("The settings are current again");
    },
  };
}
