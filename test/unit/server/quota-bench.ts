import { setImmediate } from "node:timers/promises";
import { createRealPlatform, type Platform } from "../../../src/lib/platform/index.ts";
import { isQuotaError } from "../../../src/lib/util/errors.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import { DATA_WRITE, SAFE_TO_REPEAT, type WriteLabels } from "../../../src/model/index.ts";
import { propose, type ServerContext } from "../../../src/server/context.ts";
import { StoreQuota } from "../../../src/server/quota/quota.ts";
import type { CommandBodies, CommandType } from "../../../src/server/state/index.ts";
import { bytes, key, StoreHarness } from "./state/harness.ts";

export const MIB = 2 ** 20;
export const QUOTA_BYTES = MIB;
export const RESERVE_BYTES = MIB;

export const set = (name: string, value: string) =>
  ({ verb: "set", key: key(name), value: bytes(value), flags: 0n }) as const;

/** A leader's quota and store. Its log applies each entry in a later tick. */
export class Bench implements AsyncDisposable {
  readonly #scope = new Scope();
  #term = new Scope();
  readonly harness = new StoreHarness();
  readonly lines: string[] = [];
  readonly servers = [{ id: "self" }, { id: "small" }];
  readonly quota: StoreQuota;
  readonly context: ServerContext;
  diskShortage: string | undefined;

  constructor(memory: Platform["memory"] = { heapBytes: 1024 * MIB, totalBytes: 2048 * MIB }) {
    const { harness } = this;
    const write = (text: string): void => void this.lines.push(text);
    const platform = createRealPlatform(this.#scope, { log: { level: "info", write } });
    const options = {
      settings: {
        id: "self",
        nodeName: "s1",
        storeQuotaBytes: QUOTA_BYTES,
        access: { enabled: true },
      },
      platform: { ...platform, memory },
      raft: {
        status: () => ({ configuration: { servers: this.servers } }),
        readBarrier: async () => harness.index,
        getDiskShortage: () => this.diskShortage,
        propose: (entry: Uint8Array) =>
          setImmediate().then(() => harness.store.apply(++harness.index, entry)),
      },
      state: harness.store,
      logVersions: { hasMinimum: true },
    } as unknown as ServerContext;
    this.quota = new StoreQuota(options);
    this.context = { ...options, quota: this.quota };
    this.quota.start(this.#term);
  }

  get sizeBytes(): number {
    return this.harness.store.sizeBytes;
  }

  async startTerm(): Promise<void> {
    await this.#term[Symbol.asyncDispose]();
    this.#term = new Scope();
    this.quota.start(this.#term);
    await setImmediate();
  }

  /** Reports whether the quota admits a command by its estimate, without applying it. */
  admits<T extends CommandType>(
    type: T,
    body: CommandBodies[T],
    labels: WriteLabels = DATA_WRITE,
  ): boolean {
    try {
      const reserved = this.quota.reserve(type, body, labels);
      this.quota.release(reserved ?? 0);
      return reserved !== undefined;
    } catch (error) {
      if (isQuotaError(error)) return false;
      throw error;
    }
  }

  /** Proposes a command, and reports whether the quota admitted it. */
  submit<T extends CommandType>(
    type: T,
    body: CommandBodies[T],
    labels?: WriteLabels,
  ): Promise<boolean> {
    return propose(this.context, type, body, SAFE_TO_REPEAT, labels).then(
      () => true,
      (error: unknown) => (isQuotaError(error) ? false : Promise.reject(error)),
    );
  }

  /** Grows the store to `sizeBytes`, bypassing the quota. */
  fill(sizeBytes: number): void {
    this.harness.set("filler");
    this.harness.set("filler", "x".repeat(Math.ceil(sizeBytes - this.sizeBytes)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#term[Symbol.asyncDispose]();
    await this.#scope[Symbol.asyncDispose]();
  }
}
