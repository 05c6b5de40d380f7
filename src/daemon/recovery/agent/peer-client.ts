import type { ReleasedLog } from "../../../cluster/raft/index.ts";
import type { EntryRecord, SnapshotContent } from "../../../cluster/storage/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { type BackupObject, listBackups } from "../../backup/index.ts";
import { describeUnseen, type Survey } from "../sources/source.ts";
import type { LocalServer, PeerServer } from "./local-server.ts";
import type { Page, PeerRequest, PeerSurvey } from "./peer-session.ts";

/** Calls another server's `PeerSession`. */
export class PeerClient {
  readonly peer: PeerServer;
  readonly #server: LocalServer;
  readonly #secret: string;
  #backupNames: readonly string[] = [];
  /** The objects that were read. The state is built from them after this server has stopped. */
  readonly #backups = new Map<string, readonly Uint8Array[]>();

  constructor(server: LocalServer, peer: PeerServer, secret: string) {
    this.#server = server;
    this.peer = peer;
    this.#secret = secret;
  }

  /** Rejects only with code `conflict`, if another recovery is using the server. */
  async examine(isConfirmed: boolean): Promise<Survey> {
    let isRunning = false;
    try {
      // This call has a short timeout, so an unreachable server does not delay the report.
      await this.#server.rpc.call(this.peer, "Status.Server", {});
      isRunning = true;
      const survey = (await this.#call({ step: "examine", isConfirmed })) as PeerSurvey;
      this.#backupNames = survey.backups;
      return this.#attachReaders(survey);
    } catch (error) {
      if (error instanceof KvorumError && error.code === "conflict") throw error;
      return describeUnseen(this.peer.name, error, isRunning);
    }
  }

  /** Lists the objects that `examine` has found in the server's backup directory. */
  listBackups(): Promise<BackupObject[]> {
    return listBackups({
      location: this.peer.name,
      list: async () => this.#backupNames,
      get: (name) => this.#readBackup(name),
    });
  }

  async *#readBackup(name: string): AsyncGenerator<Uint8Array> {
    const chunks = this.#backups.get(name) ?? (await this.#read<Uint8Array>(name)).items;
    this.#backups.set(name, chunks);
    yield* chunks;
  }

  async pause(): Promise<void> {
    await this.#call({ step: "pause" });
  }

  async release(released: readonly ReleasedLog[]): Promise<void> {
    await this.#call({ step: "release", lineage: { ancestors: [], released } });
  }

  #attachReaders({ sources, unseen }: PeerSurvey): Survey {
    const readable = sources.map((source) => ({
      ...source,
      damage: source.damage.map((text) => `${this.peer.name}: ${text}`),
      readRecords: () => this.#readRecords(source.name),
      snapshots: source.snapshots.map((snapshot) => ({
        ...snapshot,
        path: `${this.peer.name}:${snapshot.path}`,
        read: () => this.#readSnapshot(source.name, snapshot.path),
      })),
    }));
    return { sources: readable, unseen };
  }

  async *#readRecords(source: string): AsyncGenerator<readonly EntryRecord[]> {
    for await (const { items } of this.#readPages<EntryRecord>(source)) yield items;
  }

  async #readSnapshot(source: string, path: string): Promise<SnapshotContent> {
    const { items, correctedBits } = await this.#read<Uint8Array | undefined>(source, path);
    const blocks = items.map((block) =>
      block ? Buffer.from(block.buffer, block.byteOffset, block.length) : undefined,
    );
    return { blocks, correctedBits };
  }

  async #read<Item>(source: string, snapshot?: string): Promise<Omit<Page<Item>, "isLast">> {
    const pages: Page<Item>[] = [];
    for await (const page of this.#readPages<Item>(source, snapshot)) pages.push(page);
    const correctedBits = pages[0]?.correctedBits ?? 0;
    return { items: pages.flatMap(({ items }) => items), correctedBits };
  }

  async *#readPages<Item>(source: string, snapshot?: string): AsyncGenerator<Page<Item>> {
    let page = (await this.#call({ step: "read", source, snapshot })) as Page<Item>;
    yield page;
    while (!page.isLast) {
      page = (await this.#call({ step: "next" })) as Page<Item>;
      yield page;
    }
  }

  #call(request: Omit<PeerRequest, "from" | "secret">): Promise<unknown> {
    const { rpc, id: from } = this.#server;
    return rpc.call(this.peer, "Status.Recovery", { ...request, from, secret: this.#secret });
  }
}
