import { readFile, rm, writeFile } from "node:fs/promises";
import { setFlagsFromString } from "node:v8";
import {
  AGENT_FLAGS,
  ConfigError,
  diskFiles,
  type FlagValues,
  loadConfig,
  type Override,
  OWN_FLAGS,
  type RuntimeConfig,
  thisHost,
} from "../../daemon/config/index.ts";
import { type AgentProcess, startAgentProcess } from "../../daemon/lifecycle/index.ts";
import { consulVersion, metricOptions, StartupAbortedError, type StopReason, version } from "../../daemon/roles/index.ts";
import { describeProcess, dumpMetricsOnSignal, realPlatform } from "../../lib/platform/index.ts";
import { unreachable } from "../../lib/util/assert.ts";
import { messageOf } from "../../lib/util/errors.ts";
import { FileError, fileError } from "../../lib/util/file-error.ts";
import { Scope } from "../../lib/util/scope.ts";
import { AgentFiles } from "../agent-files.ts";
import { banner, suggestions } from "../agent-output.ts";
import { openAuditLog } from "../audit-log.ts";
import type { Command, Terminal } from "../command.ts";
import type { FlagSpec, Flags } from "../flags.ts";
import { withErrorPriority } from "../journald.ts";
import { LogOutput } from "../log-output.ts";
import { ServiceManager } from "../service-manager.ts";
import { ShutdownDeadline } from "../shutdown-deadline.ts";
import { StartupSignals } from "../startup-signals.ts";

/** The flags of `agent` as the command line reads them; `validate` and the help take them from here too. */
export const AGENT_FLAG_SPECS: readonly FlagSpec[] = [...AGENT_FLAGS, ...OWN_FLAGS].map(({ name, kind, help }) => ({
  name,
  help,
  kind: kind === "pairs" ? ("strings" as const) : kind,
  value: kind === "pairs" ? "key:value" : "value",
  full: true,
  ...(name === "config-dir" ? { into: "config-file" } : {}),
}));

export const agent: Command = {
  usage: "agent [options]",
  help: "Starts an agent and runs until it is interrupted. A server keeps a copy of the store and takes part in its elections.",
  flags: AGENT_FLAG_SPECS,
  flagFault: (message) => `==> error parsing flags: ${message}`,
  run: (flags, terminal) => runAgent(flags, withErrorPriority(terminal)),
};

async function runAgent(flags: Flags, terminal: Terminal): Promise<number> {
  if (flags.rest.length > 0) {
    terminal.error(`==> Unexpected extra arguments: [${flags.rest.join(" ")}]`);
    return 1;
  }
  const read = (override?: Override): Promise<RuntimeConfig> => loadConfig({ flags: configFlags(flags), files: diskFiles, host: thisHost, override });
  let config: RuntimeConfig;
  try {
    config = await read();
  } catch (error) {
    if (!(error instanceof ConfigError || error instanceof FileError)) throw error;
    terminal.error(`==> ${error.message}`);
    return 1;
  }
  const deadline = new ShutdownDeadline(config.shutdownTimeoutMs, terminal);
  const code = await serve({ config, read, terminal, deadline });
  deadline.finish();
  return code;
}

interface Serving {
  readonly config: RuntimeConfig;
  readonly read: (override?: Override) => Promise<RuntimeConfig>;
  readonly terminal: Terminal;
  readonly deadline: ShutdownDeadline;
}

async function serve({ config, read, terminal, deadline }: Serving): Promise<number> {
  terminal.print("==> Starting Kvorum agent...");
  await using scope = new Scope((name, error) => terminal.error(`==> ${name}: ${messageOf(error)}`));
  const log = new LogOutput(terminal, config.log);
  scope.defer(() => log.close());
  if (config.log.syslog) await log.openSyslog(config.log.syslogFacility);
  const platform = realPlatform(scope, {
    log: { level: config.log.level, json: config.log.json, write: log.write },
    audit: openAuditLog(config.audit, scope, (text) => terminal.error(text)),
    metrics: metricOptions(config),
  });
  scope.use(dumpMetricsOnSignal(platform.metricsView, (text) => terminal.error(text.trimEnd())));
  for (const warning of config.warnings) platform.log.logger.warn(warning);
  const manager = new ServiceManager(process.env, (error) =>
    platform.log.logger.warn("Cannot tell systemd how the agent is doing", { error: messageOf(error) }),
  );
  const onStopping = (): void => {
    deadline.start();
    manager.stopping();
  };
  const signals = new StartupSignals(platform.signals, onStopping);
  const files = new AgentFiles(terminal.env, platform.log.logger);
  let running: AgentProcess;
  try {
    const dockerHost = terminal.env["DOCKER_HOST"];
    const { dataDir, dataKeyFile, engine } = config;
    const environment = { ...describeProcess(), env: terminal.env };
    const onReload = (): Disposable => manager.reloading();
    const { interfaces } = thisHost;
    const onReloaded = (error: unknown): Promise<void> => files.recordReload(error);
    running = scope.use(
      await startAgentProcess({
        platform: { ...platform, signals },
        readConfig: read,
        onReload,
        onReloaded,
        dockerHost,
        dataDir,
        dataKeyFile,
        engine,
        interfaces,
        environment,
      }),
    );
    signals.markStarted();
    await files.recordStart({ ...running.agent.config, dataDir });
    await writePid(config.pidFile, scope);
  } catch (error) {
    log.release();
    if (error instanceof StartupAbortedError) return exitCode(error.reason);
    terminal.error(`==> Error starting agent: ${messageOf(error)}`);
    return 1;
  }
  terminal.print(banner(running.agent, { version, compatVersion: consulVersion }));
  terminal.print("==> Log data will now stream in as it occurs:\n");
  log.release();
  terminal.print("==> Kvorum agent running!");
  manager.ready();
  // On a busy machine a collection would wait for its helper threads. Not before now: with this option V8 refuses the code that the build has compiled.
  setFlagsFromString("--no-parallel-scavenge");
  if (config.devMode && terminal.env["npm_lifecycle_event"] === "start") terminal.print(suggestions(running.agent.httpAddresses[0] ?? "127.0.0.1:8500"));
  const reason = await running.stopped;
  platform.signals.onSignal(() => undefined); // what is left to do is done in no time, and must not be cut short
  onStopping();
  await manager.done;
  return exitCode(reason);
}

async function writePid(path: string, scope: Scope): Promise<void> {
  if (path === "") return;
  try {
    await writeFile(path, String(process.pid));
  } catch (error) {
    throw fileError(error, "open", path);
  }
  scope.defer(async () => {
    const owner = await readFile(path, "utf8").catch(() => "");
    if (owner === String(process.pid)) await rm(path, { force: true }); // else another agent has it now
  });
}

/** 0 for every orderly end: systemd and Docker take others for failures. Consul gives 1 when a signal ends an agent that does not leave. */
function exitCode(reason: StopReason): number {
  switch (reason) {
    case "asked":
    case "left":
    case "interrupt":
    case "terminate":
      return 0;
    case "disk":
    case "hurried":
    case "not-joined":
      return 1;
    default:
      return unreachable(reason);
  }
}

/** Flags as the configuration room takes them. */
export function configFlags(flags: Flags): FlagValues {
  const values = new Map<string, string | number | boolean | readonly string[]>();
  for (const [name, value] of flags.values) if (typeof value !== "bigint") values.set(name, value);
  return values;
}
