// The part of a recovery that runs on each of the other servers. `peer-client.ts` calls it.

import { lineageSchema } from "../../../cluster/raft/index.ts";
import type { EntryRecord } from "../../../cluster/storage/index.ts";
import { sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { BadRequestError, ignoreOperationalError } from "../../../lib/util/errors.ts";
import type { MethodRequest } from "../../../model/index.ts";
import { type BackupObject, listBackups, openDestination } from "../../backup/index.ts";
import type { SnapshotSummary, Source, SourceSummary, Survey } from "../sources/source.ts";
import {
  examineServer,
  getLocationAccess,
  type LocalServer,
  type PeerServer,
  pauseServer,
  releaseLogs,
  resumeServer,
} from "./local-server.ts";

const CONFIRM_INTERVAL_MS = 1_000;
/** How long a session outlasts its coordinator, which is unreachable while it installs an epoch. */
const MAX_SILENCE_MS = 15 * 60_000;
const PAGE_BYTES = 1024 * 1024;
const ITEM_OVERHEAD_BYTES = 128;

export type PeerRequest = MethodRequest<"Status.Recovery">;

export interface PeerSurvey extends Pick<Survey, "unseen"> {
  /** The objects in the server's backup directory, which the others may not share. */
  readonly backups: readonly string[];
  readonly sources: readonly (SourceSummary & { readonly snapshots: readonly SnapshotSummary[] })[];
}

/** Consecutive records of a log, or blocks of a snapshot. */
export interface Page<Item> {
  readonly items: readonly Item[];
  readonly isLast: boolean;
  readonly correctedBits: number;
}

export class PeerSession {
  readonly coordinator: PeerServer;
  readonly secret: string;
  readonly #server: LocalServer;
  #sources: readonly Source[] = [];
  /** The unsent pages of the log or snapshot that is being read. */
  #pages: Page<unknown>[] = [];
  #backups: readonly BackupObject[] = [];
  #isPaused = false;
  #ending: Promise<void> | undefined;

  constructor(server: LocalServer, coordinator: PeerServer, secret: string) {
    this.#server = server;
    this.coordinator = coordinator;
    this.secret = secret;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get hasEnded(): boolean {
    return this.#ending !== undefined;
  }

  /** Asks the coordinator whether this run is in progress. Returns `undefined` without an answer. */
  async confirm(): Promise<boolean | undefined> {
    const { rpc, id: from } = this.#server;
    const request = { step: "confirm", from, secret: this.secret } as const;
    return (
      rpc
        // This call has a short timeout, in case the coordinator's machine is down.
        .call(this.coordinator, "Status.Server", {})
        .then(async () => (await rpc.call(this.coordinator, "Status.Recovery", request)) === true)
        .catch(ignoreOperationalError)
    );
  }

  /** Ends the session once the coordinator's run has ended. */
  async watch(signal: AbortSignal): Promise<void> {
    const { clock } = this.#server.platform;
    for (let confirmedAt = clock.now(); clock.now() - confirmedAt < MAX_SILENCE_MS; ) {
      await sleepUnlessAborted(clock, CONFIRM_INTERVAL_MS, signal);
      if (signal.aborted || this.hasEnded) return;
      const isRunning = await this.confirm();
      if (isRunning === false) break;
      if (isRunning) confirmedAt = clock.now();
    }
    await this.end();
  }

  end(): Promise<void> {
    this.#sources = [];
    this.#pages = [];
    this.#ending ??= this.#isPaused ? resumeServer(this.#server) : Promise.resolve();
    return this.#ending;
  }

  async handle(request: PeerRequest): Promise<unknown> {
    switch (request.step) {
      case "examine":
        return this.#examine();
      case "pause":
        this.#isPaused = true;
        return pauseServer(this.#server);
      case "release":
        return releaseLogs(this.#server, lineageSchema(request.lineage, "lineage").released);
      case "read":
        this.#pages = await this.#read(request);
        return this.#takePage();
      case "next":
        return this.#takePage();
      case "identify":
      case "confirm":
        return false;
    }
  }

  async #examine(): Promise<PeerSurvey> {
    const { sources, unseen } = await examineServer(this.#server);
    this.#sources = sources;
    const summaries = sources.map(({ readRecords: _readRecords, snapshots, ...summary }) => ({
      ...summary,
      snapshots: snapshots.map(({ read: _read, ...snapshot }) => snapshot),
    }));
    this.#backups = (await this.#listBackups().catch(ignoreOperationalError)) ?? [];
    return { sources: summaries, unseen, backups: this.#backups.map(({ name }) => name) };
  }

  async #listBackups(): Promise<readonly BackupObject[]> {
    const { location = "" } = this.#server.backup ?? {};
    if (location === "" || location.includes("://")) return [];
    return listBackups(
      await openDestination(location, { platform: getLocationAccess(this.#server) }),
    );
  }

  async #read({ source: name, snapshot: path }: PeerRequest): Promise<Page<unknown>[]> {
    const backup = this.#backups.find((each) => each.name === name);
    if (backup !== undefined) {
      const chunks: Uint8Array[] = [];
      for await (const chunk of backup.destination.get(backup.name)) chunks.push(chunk);
      return paginate(chunks, 0, ({ length }) => length);
    }
    const source = this.#sources.find((each) => each.name === name);
    if (path === undefined && source?.readRecords !== undefined) {
      const batches: (readonly EntryRecord[])[] = [];
      for await (const batch of source.readRecords()) batches.push(batch);
      return paginate(batches.flat(), 0, ({ entry }) =>
        entry.kind === "command" ? entry.data.length : 0,
      );
    }
    const snapshot = source?.snapshots.find((each) => each.path === path);
    if (snapshot === undefined)
      throw new BadRequestError("The recovery has not examined this source");
    const { blocks, correctedBits } = await snapshot.read();
    return paginate(blocks, correctedBits, (block) => block?.length ?? 0);
  }

  #takePage(): Page<unknown> {
    const page = this.#pages.shift();
    if (page === undefined) throw new BadRequestError("The recovery is not reading any source");
    return page;
  }
}

function paginate<Item>(
  all: readonly Item[],
  correctedBits: number,
  measure: (item: Item) => number,
): Page<Item>[] {
  const pages: Item[][] = [[]];
  let sizeBytes = 0;
  for (const item of all) {
    pages.at(-1)?.push(item);
    sizeBytes += ITEM_OVERHEAD_BYTES + measure(item);
    if (sizeBytes < PAGE_BYTES) continue;
    pages.push([]);
    sizeBytes = 0;
  }
  return pages.map((items, at) => ({ items, isLast: at === pages.length - 1, correctedBits }));
}
