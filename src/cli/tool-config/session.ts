// The life cycle that `kvorum template` and `kvorum env` share: settings, signals and exit codes.
import { limitConnections } from "../../api/client/index.ts";
import { createTimeoutSignal } from "../../lib/platform/index.ts";
import { combineSignals } from "../../lib/util/async/abort.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { KVORUM_VERSION } from "../../model/index.ts";
import type { AdvisingClient } from "../advising-client.ts";
import { createClientFromFlags } from "../api-flags.ts";
import type { Terminal } from "../command.ts";
import { failAs, reportCommandError } from "../command-helpers.ts";
import type { FlagSet } from "../flags.ts";
import { writePidFile } from "../pid-file.ts";
import { applyConnection } from "./connection.ts";
import { loadSettings } from "./load.ts";
import type { Settings } from "./settings.ts";
import type { Tool } from "./table.ts";
import { TOOL_EXIT_CODES, ToolProgram } from "./tool-program.ts";
import { NO_SIGNAL } from "./values.ts";

const CHECK_TIMEOUT_MS = 10_000;

/** The work that one version of the settings describes. */
export interface Job {
  /** The program to supervise, which has no words if there is none. */
  readonly words: readonly string[];
  /** Rejects with an operational error if the program could not start now. Changes nothing. */
  check(client: AdvisingClient, signal: AbortSignal): Promise<void>;
  /** Returns the exit code, at the latest when the program has been stopped. */
  run(client: AdvisingClient, program: ToolProgram): Promise<number>;
}

export interface ToolInvocation {
  readonly tool: Tool;
  readonly flags: FlagSet;
  readonly terminal: Terminal;
  /** Whether the signals and the exit codes are those of consul-template and envconsul. */
  readonly actsAsTool: boolean;
  readonly errorPrefix: string;
  readonly log: (message: string) => void;
  /** Validates the settings. Rejects with an operational error, and starts nothing. */
  readonly prepare: (settings: Settings) => Promise<Job>;
}

interface Setup {
  readonly settings: Settings;
  readonly job: Job;
  readonly client: AdvisingClient;
}

/** Runs a job, and replaces it after each reload signal whose settings are valid. */
export async function runTool(invocation: ToolInvocation): Promise<number> {
  const { flags, terminal, errorPrefix, actsAsTool } = invocation;
  if (flags.bool("version")) {
    terminal.print(`Kvorum v${KVORUM_VERSION}`);
    return 0;
  }
  let failureCode: number = TOOL_EXIT_CODES.config;
  try {
    let next: Setup | number = await loadSetup(invocation);
    if (flags.bool("parse-only")) {
      next.client[Symbol.dispose]();
      return 0;
    }
    failureCode = TOOL_EXIT_CODES.failure;
    // Without a handler, a signal between two jobs would end the process.
    using _ = terminal.onInterrupt(() => undefined);
    while (typeof next !== "number") next = await runSetup(next, invocation);
    return next;
  } catch (error) {
    const code = reportCommandError(error, errorPrefix, terminal);
    return actsAsTool ? failureCode : code;
  }
}

async function loadSetup({ tool, flags, terminal, prepare, log }: ToolInvocation): Promise<Setup> {
  const settings = await loadSettings(tool, flags, terminal.env);
  if (settings.get("exec.kill_signal") === NO_SIGNAL)
    throw new BadRequestError("The setting exec.kill_signal must name a signal");
  const job = await prepare(settings);
  if (settings.get("syslog.enabled") || settings.get("log_file.path"))
    log("The settings syslog and log_file have no effect. The log goes to standard error");
  const env = applyConnection(settings, terminal.env);
  const client = await createClientFromFlags(flags, { ...terminal, env }).catch(
    failAs("Error connecting to Consul agent"),
  );
  limitConnections(client);
  return { settings, job, client };
}

/** Returns the exit code, or the setup that a reload has put in this one's place. */
async function runSetup(setup: Setup, invocation: ToolInvocation): Promise<Setup | number> {
  const { settings, job } = setup;
  const { terminal, log } = invocation;
  let next: Setup | undefined;
  let reloads = Promise.resolve();
  const reload = async (): Promise<void> => {
    try {
      const loaded = await loadSetup(invocation);
      // A program that runs must not be stopped for one that cannot start.
      if (program.isRunning) await checkSetup(loaded, program.stopped);
      next?.client[Symbol.dispose]();
      next = loaded;
      program.stopForReload();
    } catch (error) {
      reportCommandError(error, "Failed to reload", { ...terminal, error: log });
    }
  };
  using _client = setup.client;
  using program = new ToolProgram(job.words, settings, {
    ...invocation,
    onReload() {
      reloads = reloads.then(reload);
    },
  });
  const code = await runJob(setup, program);
  const isReplaced = program.isReloading;
  await reloads;
  if (isReplaced && program.isReloading && next !== undefined) return next;
  next?.client[Symbol.dispose]();
  return program.killExitCode ?? code;
}

async function checkSetup({ job, client }: Setup, stopped: AbortSignal): Promise<void> {
  try {
    await job.check(client, combineSignals(stopped, createTimeoutSignal(CHECK_TIMEOUT_MS)));
  } catch (error) {
    client[Symbol.dispose]();
    throw error;
  }
}

async function runJob({ settings, job, client }: Setup, program: ToolProgram): Promise<number> {
  await using _pidFile = await writePidFile(settings.get("pid_file"));
  try {
    return await job.run(client, program);
  } catch (error) {
    client.adviseOnFailure(error);
    throw error;
  }
}
