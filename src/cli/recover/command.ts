import { join, resolve } from "node:path";
import {
  askAgent,
  examineLocations,
  formatFindings,
  formatTime,
  joinSurveys,
  type Outcome,
  planRecovery,
  printPlan,
  type RecoveryRequest,
  type Reporter,
  recoverStoppedServer,
  StoppedServer,
  type StoppedServerOptions,
  saveStateFile,
} from "../../daemon/recovery/index.ts";
import {
  type Clock,
  isDirectoryLocked,
  parseRfc3339Time,
  type RealPlatform,
  runAsDirectoryOwner,
  sleepUnlessAborted,
} from "../../lib/platform/index.ts";
import { BadRequestError, ignoreOperationalError, KvorumError } from "../../lib/util/errors.ts";
import type { Command, Terminal } from "../command.ts";
import { runOffline } from "../consul/offline.ts";
import { chooseFileKey, PLAIN_FLAG, RESTORE_ACLS_FLAG } from "../consul/snapshot-file.ts";
import { escapeControlCharacters } from "../escape.ts";
import type { FlagSet } from "../flags.ts";
import { formatColumns } from "../table.ts";
import { describeStoppedServer, readServerSettings } from "./target.ts";

const PROGRESS_INTERVAL_MS = 3_000;
/** How long to wait for an agent that is starting or restarting. A new directory gets more time. */
const AGENT_WAIT_MS = { existing: 3_000, new: 15_000 };
const AGENT_POLL_MS = 200;
const EXIT_CODES: Readonly<Record<Outcome, number>> = {
  done: 0,
  unneeded: 0,
  unconfirmed: 2,
  refused: 2,
};

export const recoverCommand: Command = {
  usage: "recover [options]",
  writes: true,
  argumentMessages: { advice: "Name a source with -from." },
  help: "Recovers the store. Run it on any server, as root or the owner of the data, and leave the agents running. It examines all\nreachable servers and the backup, and shows a plan. Exits with 2 if the plan needs -yes or another decision.",
  flags: [
    {
      name: "address",
      kind: "string",
      help: "New address of a stopped server, as ip:port. Defaults to its last address.",
    },
    {
      name: "at",
      kind: "string",
      help: "Undoes the writes after this time, such as 2026-11-20T10:48:30Z.",
    },
    {
      name: "config-dir",
      kind: "strings",
      help: "The agent's configuration directory. Without -data-dir, it defaults to KVORUM_CONFIG_DIR, /etc/kvorum or ./kvorum.json.",
    },
    { name: "config-file", kind: "strings", help: "A configuration file of the agent." },
    {
      name: "data-dir",
      kind: "string",
      help: "The server's data directory. Defaults to that of the configuration.",
    },
    {
      name: "data-key-file",
      kind: "string",
      help: "File with the data keys or the unlock key, for a stopped server or for -out.",
    },
    {
      name: "force",
      kind: "bool",
      help: "Recovers even if waiting seems enough, or if a copy that may have more is not available.",
    },
    {
      name: "from",
      kind: "strings",
      help: "Also examines this data directory, snapshot file, backup directory or s3:// URL.",
    },
    {
      name: "keep",
      kind: "string",
      help: "Continues with the timeline of this source, and gives up the writes of other timelines.",
    },
    {
      name: "out",
      kind: "string",
      help: "Only saves a snapshot, from this server's files, the backup and -from.",
    },
    PLAIN_FLAG,
    RESTORE_ACLS_FLAG,
    { name: "yes", kind: "bool", help: "Carries out the plan." },
  ],
  run: runOffline("Error recovering", async (platform, flags, terminal) => {
    const request = parseRequest(flags);
    const reporter = createReporter(platform.clock, terminal);
    const settings = await readServerSettings(platform, flags, terminal);
    const { directory } = settings;
    if (flags.has("out") || !(await waitForServer(platform, directory))) {
      const options = await describeStoppedServer(platform, terminal, settings);
      if (flags.has("out")) return saveSnapshot(options, flags, request, reporter);
      return EXIT_CODES[await recoverStoppedServer(options, request, reporter)];
    }
    const ignored = ["address", "data-key-file"].find((name) => flags.has(name));
    if (ignored !== undefined)
      throw new BadRequestError(`the running agent uses its own settings, so omit -${ignored}`);
    const ask = (): Promise<Outcome> => askAgent(platform, directory, request, reporter);
    return EXIT_CODES[await runAsDirectoryOwner(join(directory, "raft"), ask)];
  }),
};

function parseRequest(flags: FlagSet): RecoveryRequest {
  const atMs = parseRfc3339Time(flags.string("at").toUpperCase().replace(" ", "T"));
  if (flags.has("at") && atMs === undefined)
    throw new BadRequestError("-at must be a time with its zone, such as 2026-11-20T10:48:30Z");
  const from = flags.strings("from");
  const keep = flags.string("keep");
  const locate = (location: string): string =>
    location.includes("://") ? location : resolve(location);
  return {
    from: from.map(locate),
    keep: from.includes(keep) ? locate(keep) : keep,
    atMs,
    isConfirmed: flags.bool("yes"),
    isForced: flags.bool("force"),
    restoresAcls: flags.bool("restore-acls"),
  };
}

function createReporter(clock: Clock, terminal: Terminal): Reporter {
  let reportedAt = clock.now();
  const clean = (text: string): string => escapeControlCharacters(text);
  return {
    print: (...items) => {
      for (const item of items)
        terminal.print(
          typeof item === "string" ? clean(item) : formatColumns(item.map((row) => row.map(clean))),
        );
    },
    onProgress: async (text) => {
      if (text === "" || clock.now() - reportedAt < PROGRESS_INTERVAL_MS) return;
      reportedAt = clock.now();
      terminal.error(clean(text));
    },
  };
}

/** Returns whether a server runs in the directory. Rejects if the caller may not read its data. */
async function waitForServer({ files, clock }: RealPlatform, directory: string): Promise<boolean> {
  for (const startedAt = clock.now(); ; await sleepUnlessAborted(clock, AGENT_POLL_MS)) {
    const names = await files.list(join(directory, "raft")).catch(ignoreOperationalError);
    if (names === undefined)
      throw new KvorumError(
        "disk",
        `cannot read "${directory}". Run this command as root, or as the agent's user`,
      );
    if (names.length > 0 && (await isDirectoryLocked(directory))) return true;
    const isNew = names.length === 0 && (await files.size(directory)) !== undefined;
    if (clock.now() - startedAt >= AGENT_WAIT_MS[isNew ? "new" : "existing"]) return false;
  }
}

async function saveSnapshot(
  options: StoppedServerOptions,
  flags: FlagSet,
  request: RecoveryRequest,
  reporter: Reporter,
): Promise<number> {
  const server = await StoppedServer.open(options);
  const survey = joinSurveys([server.survey, await examineLocations(options.access, request.from)]);
  const plan = await planRecovery(survey, {
    ...request,
    isExport: true,
    onProgress: reporter.onProgress,
  });
  if (plan.kind !== "install") {
    await printPlan(reporter, survey, plan, request);
    return EXIT_CODES.refused;
  }
  const { trace } = plan;
  const state = await trace.build();
  const path = flags.string("out");
  const master = chooseFileKey(flags, options.access.masters, { error: reporter.print });
  await saveStateFile(options.access, path, { ...trace, state }, master);
  reporter.print(
    ...survey.unseen.map(({ name, reason }) => `Could not examine ${name}: ${reason}`),
    ...formatFindings(trace),
    `Saved ${state.tables.kv.rows.size} keys to ${path}. The last write is from ${formatTime(trace.timeMs)}.`,
  );
  return EXIT_CODES.done;
}
