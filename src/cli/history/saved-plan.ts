import { createHash } from "node:crypto";
import { join } from "node:path";
import { deserialize, serialize } from "node:v8";
import {
  type Client,
  HistoryClient,
  isSkipped,
  type KeyVersion,
  type RestoreChange,
  type RestorePlan,
  splitIntoBatches,
} from "../../api/client/index.ts";
import { formatGoJsonTime, realClock } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { FileError } from "../../lib/util/file-error.ts";
import type { Terminal } from "../command.ts";
import { type CommandContext, reportCommandError } from "../command-helpers.ts";
import { fileExists, readFileLines } from "../input.ts";
import { removeStateFolder, writeStateFile } from "../output-file.ts";

/** After this time, the same command line is more likely to be about a new mistake. */
const MAX_PLAN_AGE_MS = 24 * 3_600_000;
const LINE_LIMITS = { keys: 200, bytes: 1024 * 1024 };
/** A part of the file's name, so that a release never reads a plan of another shape. */
const FORMAT_VERSION = 1;

interface PlanHeader extends Omit<RestorePlan, "changes"> {
  readonly reverts?: unknown;
  readonly timeMs: number;
  readonly count: number;
  /** The index of the prefix's latest change before the first run, if it is known. */
  readonly startIndex?: number | undefined;
}

/**
 * Keeps the plan of a restore or an undo on disk while it runs. A second run cannot always make
 * the same plan, because the first run's writes may have evicted the history that it needs. A new
 * restore would also resolve an age such as `10m` to a later time, and would overwrite the keys
 * that other clients wrote in between.
 */
export class SavedPlan {
  readonly #terminal: Terminal;
  /** Undefined for a user without a home. It also holds the remains of an interrupted save. */
  readonly #folder: string | undefined;
  readonly #command: string;
  readonly #history: HistoryClient;
  readonly #isDryRun: boolean;
  #isOnDisk = false;

  constructor(command: "restore" | "undo", client: Client, { flags, terminal }: CommandContext) {
    const { XDG_STATE_HOME, HOME } = terminal.env;
    const state = XDG_STATE_HOME || (HOME && join(HOME, ".local", "state"));
    const target = flags.string(command === "undo" ? "change" : "at");
    const selection = [flags.rest, flags.bool("recurse"), flags.has("recurse"), target];
    if (flags.bool("add-only")) selection.push("add-only");
    const identity = [FORMAT_VERSION, client.endpoint, flags.string("datacenter"), selection];
    this.#folder = state
      ? join(state, "kvorum", `${command}-${hash(JSON.stringify(identity))}`)
      : undefined;
    this.#terminal = terminal;
    this.#command = command;
    this.#isDryRun = flags.bool("dry-run");
    this.#history = new HistoryClient(client);
  }

  /**
   * Returns the rest of an interrupted run's plan. Rejects with `FileError` if it is damaged. If
   * later bulk writes have left it nothing to write, deletes it and rejects with `conflict`.
   */
  async load(): Promise<RestorePlan | undefined> {
    const path = this.#folder && join(this.#folder, "plan");
    if (path === undefined || !fileExists(path)) return undefined;
    let header: PlanHeader | undefined;
    const changes: RestoreChange[] = [];
    for await (const line of readFileLines(path)) {
      const [checksum, data = ""] = line.split(" ");
      if (checksum !== hash(data)) break;
      const bytes = Buffer.from(data, "base64");
      if (header === undefined) header = deserialize(bytes);
      else changes.push(...deserialize(bytes));
    }
    if (header?.count !== changes.length)
      throw new FileError(`The saved plan is damaged. To plan again, delete ${path}`);
    const run = `the interrupted ${this.#command} of ${formatGoJsonTime(header.timeMs)}`;
    if (realClock.wall() - header.timeMs > MAX_PLAN_AGE_MS) {
      this.#terminal.error(`Ignoring ${run}, which is more than a day old`);
      return undefined;
    }
    const later = await this.#listLaterVersions(header);
    const remaining = selectRemainingChanges(changes, later);
    const ownId = header.changeId;
    if (
      remaining.every(isSkipped) &&
      later.some(({ changeId }) => changeId && changeId !== ownId)
    ) {
      if (this.#isDryRun) {
        this.#terminal.error(`Ignoring ${run}, because later changes have finished or replaced it`);
        return undefined;
      }
      await this.remove();
      throw new KvorumError(
        "conflict",
        `Discarded ${run}, because later changes have finished or replaced it. Nothing was written. To start a new ${this.#command}, run the command again`,
      );
    }
    this.#terminal.error(`Continuing ${run}. To plan again instead, delete ${path}`);
    this.#isOnDisk = true;
    // Without `reverts`, the rest of an undo is not atomic, so that a conflict cannot strand it.
    const { reverts: _reverts, ...plan } = header;
    return { ...plan, changes: remaining };
  }

  /** Lists the changes since the first run began, as far as the history still has them. */
  async #listLaterVersions({ prefix, startIndex }: PlanHeader): Promise<readonly KeyVersion[]> {
    if (startIndex === undefined) return [];
    const versions = await this.#history.versions(prefix, { recurse: true });
    return versions.filter(({ index }) => index > startIndex);
  }

  /** Saves a plan, or warns that it cannot. A read-only home must not prevent an undo. */
  async save(plan: RestorePlan, startIndex: number | undefined): Promise<void> {
    if (this.#isOnDisk) return;
    try {
      if (this.#folder === undefined) throw new FileError("HOME is not set");
      await writeStateFile(join(this.#folder, "plan"), encodePlan(plan, startIndex));
      this.#terminal.error(`If this is interrupted, run it again. Its plan is in ${this.#folder}`);
    } catch (error) {
      const warning = `Warning: do not interrupt this ${this.#command}, because its plan cannot be saved`;
      reportCommandError(error, warning, this.#terminal);
    }
  }

  async remove(): Promise<void> {
    if (this.#folder !== undefined && fileExists(this.#folder))
      await removeStateFolder(this.#folder);
  }
}

/**
 * Omits the changes that have been written, and skips those whose keys have changed in another way.
 * A check-and-set alone would create a key again that another client has deleted in the meantime.
 */
function selectRemainingChanges(
  changes: readonly RestoreChange[],
  later: readonly KeyVersion[],
): readonly RestoreChange[] {
  // The list starts with the newest version, so the map keeps each key's first write.
  const writes = later.filter(
    ({ action, value }) => action === "delete" || (action === "set" && value),
  );
  const firstWrites = new Map(writes.map((version) => [version.key, version]));
  return changes.flatMap((change) => {
    const write = firstWrites.get(change.key);
    // The history's names cannot tell apart keys that are not UTF-8.
    if (write === undefined || change.entry.keyBytes !== undefined) return [change];
    const isDone =
      change.action === "delete"
        ? write.action === "delete"
        : write.value?.equals(change.entry.value);
    return isDone ? [] : [{ ...change, isSuperseded: true }];
  });
}

function* encodePlan(
  { changes, ...rest }: RestorePlan,
  startIndex: number | undefined,
): Generator<string> {
  const timeMs = Math.floor(realClock.wall());
  yield encodeLine({ ...rest, startIndex, timeMs, count: changes.length });
  for (const batch of splitIntoBatches(changes, LINE_LIMITS)) yield encodeLine(batch);
}

function encodeLine(value: PlanHeader | readonly RestoreChange[]): string {
  const data = serialize(value).toString("base64");
  return `${hash(data)} ${data}\n`;
}

function hash(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 16);
}
