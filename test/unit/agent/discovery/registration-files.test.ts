import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RegistrationFileStore } from "../../../../src/agent/discovery/registration-files.ts";
import { TtlCheckStateStore } from "../../../../src/agent/discovery/ttl-state-store.ts";
import type { Clock, FileSystem } from "../../../../src/lib/platform/index.ts";
import { TestLog } from "../../api/consul/scripted-backend.ts";
import { service } from "./support.ts";

/** A fake disk that holds operations until they are released, and records their order. */
class BlockingDisk {
  readonly done: string[] = [];
  readonly content = new Map<string, string>();
  #waiting: (() => void)[] = [];

  readonly files = {
    makeDirectory: () => Promise.resolve(),
    replace: (path: string, content: Uint8Array) =>
      this.#enqueue("write", () => this.content.set(path, Buffer.from(content).toString())),
    remove: (path: string) => this.#enqueue("remove", () => this.content.delete(path)),
  } as unknown as FileSystem;

  /** Releases all pending operations, including those that they trigger. */
  async releaseAll(): Promise<void> {
    for (let idle = 0; idle < 3; idle++) {
      await new Promise((resolve) => setImmediate(resolve));
      const waiting = this.#waiting;
      this.#waiting = [];
      if (waiting.length > 0) idle = 0;
      for (const go of waiting) go();
    }
  }

  #enqueue(what: string, run: () => void): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(() => {
        run();
        this.done.push(what);
        resolve();
      });
    });
  }
}

const persistedService = (tag: string) => ({
  definition: service("web", { tags: [tag] }),
  checks: [],
  sidecar: false,
  at: 0,
  checksAt: [],
});

describe("RegistrationFileStore", () => {
  it("combines all saves that arrive during a write into a single follow-up write", async () => {
    const disk = new BlockingDisk();
    const registrationFiles = new RegistrationFileStore({
      directory: "d",
      files: disk.files,
      logger: new TestLog().logger,
    });
    const saved = Promise.all([registrationFiles.saveService("web", persistedService("one"))]);
    await new Promise((resolve) => setImmediate(resolve));
    const later = Promise.all(
      ["two", "three", "four"].map((tag) =>
        registrationFiles.saveService("web", persistedService(tag)),
      ),
    );
    await disk.releaseAll();
    await Promise.all([saved, later]);
    assert.deepEqual(disk.done, ["write", "write"]);
    assert.match([...disk.content.values()].join(), /"four"/);
  });

  it("keeps the file when a service is deleted and then saved again on a slow disk", async () => {
    const disk = new BlockingDisk();
    const registrationFiles = new RegistrationFileStore({
      directory: "d",
      files: disk.files,
      logger: new TestLog().logger,
    });
    const all = [registrationFiles.saveService("web", persistedService("one"))];
    await new Promise((resolve) => setImmediate(resolve));
    all.push(
      registrationFiles.saveService("web", persistedService("two")),
      registrationFiles.deleteService("web"),
      registrationFiles.saveService("web", persistedService("three")),
    );
    await disk.releaseAll();
    await Promise.all(all);
    assert.match([...disk.content.values()].join(), /"three"/);
    await registrationFiles[Symbol.asyncDispose]();
  });
});

describe("TtlCheckStateStore", () => {
  it("waits for a slow disk only if the status changes or the TTL is long", async () => {
    const disk = new BlockingDisk();
    const { logger } = new TestLog();
    let now = 0;
    const store = new TtlCheckStateStore({
      clock: { now: () => now, wall: () => now } as unknown as Clock,
      registrationFiles: new RegistrationFileStore({ directory: "d", files: disk.files, logger }),
      logger,
    });
    const writesAtResponse: number[] = [];
    for (const [status, ttlMs] of [
      ["passing", 5_000],
      ["passing", 5_000],
      ["critical", 5_000],
      ["critical", 3_600_000],
    ] as const) {
      now += ttlMs * 0.8;
      const recorded = store
        .record("vault", { status, output: "", ttlMs })
        .then(() => writesAtResponse.push(disk.done.length));
      await disk.releaseAll();
      await recorded;
    }
    assert.deepEqual(writesAtResponse, [1, 1, 3, 4]);
  });
});
