// The command and the agent exchange two files in `raft`. Only the data's owner can create them, and
// unlike a connection, they outlast the server's restart.
import { join } from "node:path";
import { type Platform, sleepUnlessAborted, TimeSlicer } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { getErrorMessage, ignoreOperationalError, KvorumError } from "../../../lib/util/errors.ts";
import {
  booleanSchema,
  finiteNumberSchema,
  list,
  optional,
  record,
  stringSchema,
} from "../../../lib/util/schema.ts";
import type { Outcome, RecoveryRequest, Reporter, ReportItem } from "../report.ts";

const POLL_INTERVAL_MS = 200;
const REPORT_INTERVAL_MS = 1_000;
/** The command gives up if the agent writes no report for this long. */
const MAX_SILENCE_MS = 60_000;

type MailboxPlatform = Pick<Platform, "files" | "clock">;

interface Letter extends RecoveryRequest {
  /** Keeps an agent from acting on the request of a command that has ended long ago. */
  readonly expiresAtMs: number;
}

const letterSchema = record<Letter>({
  from: list(stringSchema),
  keep: stringSchema,
  atMs: optional(finiteNumberSchema),
  isConfirmed: booleanSchema,
  isForced: booleanSchema,
  restoresAcls: optional(booleanSchema),
  expiresAtMs: finiteNumberSchema,
});

interface Report {
  /** Increases with every write, which shows that the agent is alive. */
  sequence: number;
  items: readonly ReportItem[];
  progress: string;
  outcome?: Outcome;
  error?: string;
}

/** Has the agent of a data directory run a recovery, and passes on its report. */
export async function askAgent(
  { files, clock, random }: MailboxPlatform & Pick<Platform, "random">,
  directory: string,
  request: RecoveryRequest,
  reporter: Reporter,
): Promise<Outcome> {
  const path = join(
    directory,
    "raft",
    `recovery-${Buffer.from(random.bytes(8)).toString("hex")}.request`,
  );
  const letter: Letter = { ...request, expiresAtMs: clock.wall() + MAX_SILENCE_MS };
  await files.replace(path, Buffer.from(JSON.stringify(letter)));
  let known: Report = { sequence: 0, items: [], progress: "" };
  try {
    for (let heardAt = clock.now(); clock.now() - heardAt < MAX_SILENCE_MS; ) {
      await sleepUnlessAborted(clock, POLL_INTERVAL_MS);
      const content = await files.read(getReportPath(path));
      const report: Report = content === undefined ? known : JSON.parse(content.toString("utf8"));
      if (report.sequence === known.sequence) continue;
      heardAt = clock.now();
      reporter.print(...report.items.slice(known.items.length));
      known = report;
      if (report.error !== undefined) throw new KvorumError("unavailable", report.error);
      if (report.outcome !== undefined) return report.outcome;
      await reporter.onProgress(report.progress);
    }
    throw new KvorumError(
      "timeout",
      "the agent does not respond. Check its log and its version, and run this command again, which finishes an interrupted recovery",
    );
  } finally {
    for (const each of [path, getReportPath(path)]) await files.remove(each);
  }
}

/** Consumes a request file, and writes reports until `recover` has finished. */
export async function answerRequest(
  { files, clock }: MailboxPlatform,
  path: string,
  recover: (request: RecoveryRequest, reporter: Reporter) => Promise<Outcome>,
): Promise<void> {
  const content = await files.read(path);
  await files.remove(path);
  if (content === undefined) return;
  const report: Report = { sequence: 0, items: [], progress: "" };
  const slicer = new TimeSlicer(clock);
  const reporter: Reporter = {
    print: (...items) => {
      report.items = [...report.items, ...items];
      // The command would otherwise print an earlier step's progress after this output.
      report.progress = "";
    },
    onProgress: async (text) => {
      report.progress = text;
      await slicer.next();
    },
  };
  const finished = new AbortController();
  const run = async (): Promise<void> => {
    try {
      const letter = letterSchema(JSON.parse(content.toString("utf8")), "request");
      if (clock.wall() > letter.expiresAtMs)
        throw new KvorumError("timeout", "the request has expired");
      report.outcome = await recover(letter, reporter);
    } catch (error) {
      crashOnBug(error);
      report.error = getErrorMessage(error);
    }
    finished.abort();
  };
  const writeReports = async (): Promise<void> => {
    for (let isLast = false; !isLast; ) {
      await sleepUnlessAborted(clock, REPORT_INTERVAL_MS, finished.signal);
      isLast = report.outcome !== undefined || report.error !== undefined;
      report.sequence++;
      await files
        .replace(getReportPath(path), Buffer.from(JSON.stringify(report)))
        .catch(ignoreOperationalError);
    }
  };
  await Promise.all([run(), writeReports()]);
}

function getReportPath(requestPath: string): string {
  return requestPath.replace(/request$/, "report");
}
