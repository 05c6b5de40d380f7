import { mkdir, rm, stat } from "node:fs/promises";
import { basename } from "node:path";
import type { Client } from "../../api/client/index.ts";
import { durationToMs, formatDuration, type Nanoseconds } from "../../lib/util/duration.ts";
import { BadRequestError, getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { FileError, toFileError } from "../../lib/util/file-error.ts";
import { asJsonObject, type JsonObject, writeJson } from "../../lib/util/json.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command, Terminal } from "../command.ts";
import { type CommandContext, failAs, failCommand, withApiClient } from "../command-helpers.ts";
import type { FlagSet } from "../flags.ts";
import { archiveDirectory } from "./debug/archive.ts";
import {
  DEBUG_CAPTURE_TARGETS,
  DebugCapture,
  type DebugCaptureTarget,
  isDebugCaptureTarget,
} from "./debug/capture.ts";

const NS_PER_S = 1_000_000_000n;
const DEFAULT_DURATION: Nanoseconds = 120n * NS_PER_S;
const DEFAULT_INTERVAL: Nanoseconds = 30n * NS_PER_S;
const DURATION_MIN: Nanoseconds = 10n * NS_PER_S;
const INTERVAL_MIN: Nanoseconds = 5n * NS_PER_S;
/** Version of the capture format. */
const FORMAT = 1;

export const debugCommand: Command = {
  usage: "debug [options]",
  writes: false,
  argumentMessages: { formatTooMany: () => "==> debug: Too many arguments provided, expected 0" },
  help: "Captures an agent's configuration, host information, members, metrics and logs over a period of time, and saves them in an\narchive for troubleshooting. If interrupted, it saves the data captured so far.\n\n    $ kvorum debug\n    $ kvorum debug -duration=1m -interval=20s -capture=metrics -capture=logs\n\nThe archive may contain confidential data. Review it before sharing it.",
  api: CLIENT_FLAGS,
  flags: [
    {
      name: "archive",
      kind: "bool",
      help: "Writes a compressed archive. Enabled by default; use -archive=false to write a directory.",
    },
    {
      name: "capture",
      kind: "strings",
      help: `Data to capture: ${DEBUG_CAPTURE_TARGETS.join(", ")}. Defaults to all. May be specified multiple times. Profiles (pprof) require enable_debug on the agent.`,
    },
    {
      name: "duration",
      kind: "duration",
      help: "Duration of the capture. Defaults to 2m0s; the minimum is 10s.",
    },
    {
      name: "interval",
      kind: "duration",
      help: "Interval at which metrics and logs are captured. Defaults to 30s; the minimum is 5s.",
    },
    {
      name: "output",
      kind: "string",
      help: "Name of the archive, without the extension. Defaults to consul-debug followed by a timestamp.",
    },
  ],
  async run(flags, terminal) {
    const { realClock } = await import("../../lib/platform/index.ts");
    const output = flags.string("output", `consul-debug-${Math.trunc(realClock.wall() / 1_000)}`);
    return withApiClient(
      { flags, terminal, errorPrefix: "==> Debugging failed" },
      async (client) => {
        const prepared = await prepareCapture(client, flags, output, terminal).catch(
          failAs("==> Capture validation failed"),
        );
        return record(client, { flags, terminal, output, ...prepared });
      },
    );
  },
};

interface PreparedCapture {
  readonly targets: readonly DebugCaptureTarget[];
  readonly agentVersion: string;
}

/** Checks that a capture can start. The messages match Consul's. */
async function prepareCapture(
  client: Client,
  flags: FlagSet,
  output: string,
  terminal: Terminal,
): Promise<PreparedCapture> {
  const { duration, interval } = getCaptureTiming(flags);
  if (duration < DURATION_MIN)
    throw new BadRequestError(`duration must be longer than ${formatDuration(DURATION_MIN)}`);
  if (interval < INTERVAL_MIN)
    throw new BadRequestError(`interval must be longer than ${formatDuration(DURATION_MIN)}`);
  if (duration < interval)
    throw new BadRequestError(
      `duration (${formatDuration(duration)}) must be longer than interval (${formatDuration(interval)})`,
    );
  let self: JsonObject;
  try {
    self = asJsonObject(await client.json("GET", "/v1/agent/self"));
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw new BadRequestError(
      `error querying target agent: ${error.message}. verify connectivity and agent address`,
      { cause: error },
    );
  }
  const requested = flags.has("capture") ? flags.strings("capture") : DEBUG_CAPTURE_TARGETS;
  const unknown = requested.find((target) => !isDebugCaptureTarget(target));
  if (unknown !== undefined) throw new BadRequestError(`target not found: ${unknown}`);
  const profiles = asJsonObject(self["DebugConfig"])["EnableDebug"] === true;
  if (!profiles && requested.includes("pprof"))
    terminal.error(
      "==> [WARN] Unable to capture pprof. Set enable_debug to true on target agent to enable profiling.",
    );
  await createOutputDirectory(output);
  return {
    targets: requested
      .filter(isDebugCaptureTarget)
      .filter((target) => target !== "pprof" || profiles),
    agentVersion: String(asJsonObject(self["Config"])["Version"] ?? ""),
  };
}

async function createOutputDirectory(output: string): Promise<void> {
  const exists = await stat(output).then(
    () => true,
    () => false,
  );
  if (exists) throw new BadRequestError(`output directory already exists: ${output}`);
  // Create each level separately: Node's recursive mkdir hangs in file systems such as /proc.
  for (const [at, slash] of [...output].entries())
    if (slash === "/" && at > 0) await ensureDirectory(output.slice(0, at));
  await ensureDirectory(output);
}

async function ensureDirectory(path: string): Promise<void> {
  try {
    await mkdir(path);
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "EEXIST") return;
    throw new BadRequestError(
      `could not create output directory: ${toFileError(error, "mkdir", path).message}`,
      { cause: error },
    );
  }
}

async function record(
  client: Client,
  {
    flags,
    terminal,
    output,
    targets,
    agentVersion,
  }: PreparedCapture & CommandContext & { readonly output: string },
): Promise<number> {
  const { duration, interval } = getCaptureTiming(flags);
  const archive = flags.bool("archive", true);
  const result = archive ? `${output}.tar.gz` : output;
  terminal.print("==> Starting debugger and capturing static information...");
  const summary = {
    "Agent Version": `'${agentVersion}'`,
    Interval: quoteDuration(interval),
    Duration: quoteDuration(duration),
    Output: `'${result}'`,
    Capture: `'${targets.join(", ")}'`,
  };
  for (const [name, value] of Object.entries(summary))
    terminal.print(`${name.padStart(18)}: ${value}`);
  const stop = new AbortController();
  using _ = terminal.onInterrupt(() => stop.abort());
  const capture = new DebugCapture({
    client,
    terminal,
    directory: output,
    targets,
    durationMs: durationToMs(duration),
    intervalMs: durationToMs(interval),
    signal: stop.signal,
  });
  try {
    await capture.captureStatic();
    await capture.captureDynamic();
    if (stop.signal.aborted)
      terminal.error(
        "==> Error encountered during collection: stopping collection due to shutdown signal",
      );
    const index = {
      Version: FORMAT,
      AgentVersion: agentVersion,
      Interval: formatDuration(interval),
      Duration: formatDuration(duration),
      Targets: targets,
    };
    await capture.write("index.json", writeJson(index));
    if (archive) {
      await archiveDirectory(output, result, basename(output));
      await rm(output, { recursive: true });
    }
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return failCommand(terminal, `==> Archive creation failed: ${getErrorMessage(error)}`);
  }
  terminal.print(`    Saved debug ${archive ? "archive" : "directory"}: ${result}`);
  return 0;
}

function getCaptureTiming(flags: FlagSet): {
  readonly duration: Nanoseconds;
  readonly interval: Nanoseconds;
} {
  return {
    duration: flags.big("duration") ?? DEFAULT_DURATION,
    interval: flags.big("interval") ?? DEFAULT_INTERVAL,
  };
}

function quoteDuration(duration: Nanoseconds): string {
  return `'${formatDuration(duration)}'`;
}
