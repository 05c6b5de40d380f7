import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createReadStream } from "node:fs";
import { copyFile, cp, mkdir, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, it } from "node:test";
import { openDamagedFile } from "../../../../src/cluster/storage/encryption/damaged-files.ts";
import {
  DataEncryption,
  decryptBackup,
  openDataDirectory,
  openLevelDbStorage,
  readDataKeys,
} from "../../../../src/cluster/storage/index.ts";
import { setAside } from "../../../../src/cluster/storage/set-aside.ts";
import { LocalFileSystem } from "../../../../src/lib/platform/fs/files.ts";
import type { FileSystem } from "../../../../src/lib/platform/index.ts";
import { asLogIndex } from "../../../../src/lib/util/ids.ts";
import { until } from "../../../support/until.ts";
import {
  assertEntries,
  batch,
  commands,
  hardState,
  metaAt,
  StorageFixture,
  saveSnapshot,
} from "./fixture.ts";

const MARKER = "plain-text-marker";
const TOKENS = "acl-tokens.json";

describe("encryption of the data directory", () => {
  it("moves the files that were set aside to a new master key [slow]", async () => {
    await using server = await TestDataDir.create();
    await server.use(await server.key("first"), async ({ encryption }) => {
      await server.waitUntilEncrypted();
      const { rawFiles, masterKeys: previous } = encryption;
      const path = await setAside(rawFiles, server.directory, []);
      await (await encryption.prepare(await server.key("second")))();
      await readDataKeys(rawFiles, path, encryption.masterKeys);
      await assert.rejects(readDataKeys(rawFiles, path, previous), { code: "config" });
    });
  });

  it("encrypts the plain copies that it keeps, and loses none with a new key [slow]", async () => {
    await using server = await TestDataDir.create();
    const { directory } = server;
    await server.use("", async ({ log, snapshots }) => {
      await log.write(batch([markerEntry(1)]));
      await saveSnapshot({ snapshots }, metaAt(1), Buffer.from(MARKER));
    });
    const plainFiles = new LocalFileSystem();
    const set = await setAside(plainFiles, directory, ["log", "snapshots", "synced"]);
    const [name = ""] = await readdir(join(set, "raft/snapshots"));
    const damaged = join(directory, "raft/snapshots", `damaged-${name}`);
    await cp(join(set, "raft/snapshots", name), damaged, { recursive: true });
    const saved = join(directory, "before-upgrade.snap");
    await writeFile(saved, MARKER);
    const torn = join(directory, "raft/torn-000003.log");
    await writeFile(torn, MARKER);

    await server.use(await server.key("first"), async ({ encryption }) => {
      await server.waitUntilEncrypted();
      await (await encryption.prepare(await server.key("second")))();
      await server.waitUntilEncrypted();
      assert.equal(await server.countFilesContaining(MARKER), 0);

      const { rawFiles, masterKeys } = encryption;
      assert.equal(await text(decryptBackup(createReadStream(saved), masterKeys)), MARKER);
      for (const [root, copy] of [
        [set, join(set, "raft/snapshots", name, "state.bin")],
        [directory, join(damaged, "state.bin")],
        [directory, torn],
      ] as const) {
        const keys = (await readDataKeys(rawFiles, root, masterKeys)) ?? assert.fail(root);
        const read = await openDamagedFile(rawFiles, copy, keys);
        assert.equal(String(await read(0, 1_000)), MARKER);
      }
    });
  });

  it("enables encryption, rotates the key and disables it online without losing data [slow]", async () => {
    await using server = await TestDataDir.create();
    await server.use("", async ({ log, snapshots, files }) => {
      await log.write(
        batch([...commands(1, 40, 1, 20_000), markerEntry(41)], { hardState: hardState(3, "a") }),
      );
      await saveSnapshot({ snapshots }, metaAt(5), Buffer.alloc(300_000, MARKER));
      await files.replace(join(server.directory, TOKENS), Buffer.from(MARKER));
    });
    assert.notEqual(await server.countFilesContaining(MARKER), 0);

    const first = await server.key("first");
    await server.use(first, async ({ encryption, log, files }) => {
      await log.write(batch([markerEntry(42)]));
      await server.waitUntilEncrypted();
      assert.equal(await server.countFilesContaining(MARKER), 0);
      assert.equal(String(await files.read(join(server.directory, TOKENS))), MARKER);

      const second = await server.key("second");
      await (await encryption.prepare(second))();
      await log.write(batch([markerEntry(43)]));
      await server.waitUntilEncrypted();
    });
    await assert.rejects(
      server.use(first, async () => undefined),
      { code: "config", message: /no key in ".*first" can decrypt it$/ },
    );
    await assert.rejects(
      server.use("", async () => undefined),
      { code: "config", message: /it is encrypted\. Set data_key_file/ },
    );
    await assert.rejects(openDataDirectory(server), {
      code: "config",
      message: /it is encrypted, and no key was given$/,
    });
    assert.equal(await server.countFilesContaining(MARKER), 0);

    await server.use(
      join(server.directory, "..", "second"),
      async ({ encryption, stored, snapshots, files }) => {
        assert.equal(stored.entries.length, 43);
        assert.deepEqual(stored.hardState, hardState(3, "a"));
        const snapshot = await snapshots.latest();
        assert.equal(snapshot?.sizeBytes, 300_000);
        assert.deepEqual(
          Buffer.from((await snapshot?.readAt(100_000, 150_000)) ?? []),
          Buffer.alloc(300_000, MARKER).subarray(100_000, 250_000),
        );
        await snapshot?.close();

        await (await encryption.prepare(""))();
        await until(
          "the directory is decrypted",
          async () =>
            (await readFile(join(server.directory, "format.json"), "utf8")) === '{"version":1}\n',
        );
        assert.equal(String(await readFile(join(server.directory, TOKENS))), MARKER);
        assert.ok(!(await readdir(server.directory)).includes("encryption.json"));
        await files.replace(join(server.directory, TOKENS), Buffer.from("later"));
      },
    );
    const plain = await openLevelDbStorage(server);
    assertEntries((await plain.log.load()).entries.slice(0, 40), commands(1, 40, 1, 20_000));
    await plain[Symbol.asyncDispose]();
  });

  it("leaves no plaintext of recently written entries", async () => {
    await using server = await TestDataDir.create();
    const key = await server.key("key");
    await server.use("", async ({ encryption, log }) => {
      await log.write(
        batch([markerEntry(1), markerEntry(2), markerEntry(3)], { hardState: hardState(1, "a") }),
      );
      await log.write(batch([], { truncateFrom: asLogIndex(3) }));
      await (await encryption.prepare(key))();
      await server.waitUntilEncrypted();
      assert.equal(await server.countFilesContaining(MARKER), 0);
    });
  });

  for (const event of ["a shutdown", "another key change"])
    it(`keeps the old data key if ${event} interrupts the re-encryption of the log`, async () => {
      await using server = await TestDataDir.create();
      const [first, second, last] = [
        await server.key("first"),
        await server.key("second"),
        await server.key("last"),
      ];
      await server.use(first, async ({ encryption, log }) => {
        await log.write(batch([markerEntry(1)], { hardState: hardState(1, "a") }));
        await server.waitUntilEncrypted();
        // Wait for the queued key changes, because the file is written before they finish.
        await encryption.repairKeyFile();
        const pendingKeys = event === "a shutdown" ? [last] : [second, last];
        const changeKey = async () =>
          (await encryption.prepare(pendingKeys.shift() ?? assert.fail()))();
        let isStalled = false;
        // This replacement never rewrites the entry, which therefore needs the first data key.
        encryption.attach({
          async reencrypt(signal) {
            if (pendingKeys.length > 0) return changeKey();
            isStalled = true;
            await once(signal, "abort");
          },
        });
        await changeKey();
        await until("the re-encryption stalls", () => isStalled);
      });
      await server.use(last, async ({ stored }) => assertEntries(stored.entries, [markerEntry(1)]));
    });

  it("rejects a swapped, modified or truncated file", async () => {
    await using server = await TestDataDir.create();
    await server.use(await server.key("key"), async ({ files }) => {
      const [tokens, swarm] = [
        join(server.directory, TOKENS),
        join(server.directory, "swarm.json"),
      ];
      await files.replace(tokens, Buffer.alloc(200_000, "a"));
      const whole = await readFile(tokens);
      const changed = Buffer.from(whole);
      changed[1000] = (changed[1000] ?? 0) ^ 1;
      for (const [path, content] of [
        [swarm, whole],
        [tokens, changed],
        [tokens, whole.subarray(0, 24 + 65_552)],
        [tokens, whole.subarray(0, 24 + 70_000)],
      ] as const) {
        await writeFile(path, content);
        await assert.rejects(files.read(path), {
          code: "corrupt",
          message: /it was modified after it was encrypted, or was copied from another path/,
        });
      }
      await writeFile(tokens, whole);
      assert.deepEqual(await files.read(tokens), Buffer.alloc(200_000, "a"));
    });
  });

  it("encrypts any file that the agent writes and re-encrypts it on a key change", async () => {
    await using server = await TestDataDir.create();
    const path = join(server.directory, "new-feature", "state.json");
    await server.use(await server.key("first"), async ({ encryption, files }) => {
      await files.makeDirectory(join(server.directory, "new-feature"));
      await files.replace(path, Buffer.from(MARKER));
      assert.equal(await server.countFilesContaining(MARKER), 0);
      await (await encryption.prepare(await server.key("second")))();
      await server.waitUntilEncrypted();
      assert.equal(String(await files.read(path)), MARKER);
    });
  });

  it("encrypts plaintext files from an earlier version but leaves operator-created files unchanged", async () => {
    await using server = await TestDataDir.create();
    const key = await server.key("key");
    await server.use(key, async () => void (await server.waitUntilEncrypted()));
    await writeFile(join(server.directory, "auto-config.json"), MARKER);
    await writeFile(join(server.directory, "agent.hcl"), "server = true");
    await server.use(
      key,
      async () =>
        void (await until(
          "no plain text is left",
          async () => (await server.countFilesContaining(MARKER)) === 0,
        )),
    );
    assert.equal(await readFile(join(server.directory, "agent.hcl"), "utf8"), "server = true");
  });

  it("returns consistent data when a file is re-encrypted during the read", async () => {
    await using server = await TestDataDir.create();
    const path = join(server.directory, TOKENS);
    const real = new LocalFileSystem();
    let afterHeader: (() => Promise<void>) | undefined;
    const readAt: FileSystem["readAt"] = async (...args) => {
      const bytes = await real.readAt(...args);
      const interrupt = afterHeader;
      afterHeader = undefined;
      await interrupt?.();
      return bytes;
    };
    const platform = {
      ...server.platform,
      files: Object.assign(new LocalFileSystem(), { readAt }),
    };
    const encryption = await DataEncryption.open({
      platform,
      directory: server.directory,
      keyFile: await server.key("first"),
    });
    await using _directory = await openDataDirectory({
      platform,
      directory: server.directory,
      encryption,
    });
    await encryption.files.replace(path, Buffer.alloc(200_000, "a"));
    await server.waitUntilEncrypted();

    afterHeader = async () => {
      await (await encryption.prepare(await server.key("second")))();
      await server.waitUntilEncrypted();
    };

    assert.deepEqual(await encryption.files.readAt(path, 70_000, 1000), Buffer.alloc(1000, "a"));
  });

  for (const from of ["plain text", "another key"]) {
    it(`completes re-encryption from ${from} despite corrupt snapshots and stray file copies`, async () => {
      await using server = await TestDataDir.create();
      const first = from === "plain text" ? "" : await server.key("first");
      await server.use(first, async ({ log, snapshots, files }) => {
        await log.write(batch([markerEntry(1), markerEntry(2)], { hardState: hardState(1, "a") }));
        for (const index of [1, 2])
          await saveSnapshot({ snapshots }, metaAt(index), Buffer.alloc(5000, MARKER));
        await files.replace(join(server.directory, TOKENS), Buffer.from("tokens"));
      });
      await copyFile(join(server.directory, TOKENS), join(server.directory, `${TOKENS}.bak`));
      await writeFile(join(server.directory, "raft", "snapshots", "1-2-2", "meta.json"), "damaged");

      await server.use(first, async ({ encryption }) => {
        await (await encryption.prepare(await server.key("second")))();
        await server.waitUntilEncrypted();
      });

      assert.equal(await server.countFilesContaining(MARKER), 0);
    });
  }

  it("opens a directory with one damaged or missing key file, and rewrites that file", async () => {
    await using server = await TestDataDir.create();
    const key = await server.key("key");
    await server.use(key, ({ log }) =>
      log.write(batch([markerEntry(1)], { hardState: hardState(1, "a") })),
    );
    for (const name of ["encryption.json", "encryption-copy.json"]) {
      const path = join(server.directory, name);
      const changed = (await readFile(path, "utf8")).replace(/"1":"..../, '"1":"AAAA');
      for (const damage of [() => writeFile(path, changed), () => rm(path)]) {
        await damage();
        await server.use(key, async ({ stored }) => assert.equal(stored.entries.length, 1));
        assert.notEqual(await readFile(path, "utf8"), changed);
      }
    }
  });

  it("refuses a directory whose key files are both missing, even if only the log is encrypted", async () => {
    await using server = await TestDataDir.create();
    const key = await server.key("key");
    await server.use(key, ({ log }) =>
      log.write(batch([markerEntry(1)], { hardState: hardState(1, "a") })),
    );
    for (const name of ["encryption.json", "encryption-copy.json"])
      await rm(join(server.directory, name));
    await assert.rejects(DataEncryption.open({ ...server, keyFile: key }), {
      code: "corrupt",
      message: /"encryption\.json" is missing/,
    });
  });

  it("opens a plaintext directory that a crash left marked as encrypted", async () => {
    await using server = await TestDataDir.create();
    await server.use("", ({ log }) =>
      log.write(batch([markerEntry(1)], { hardState: hardState(1, "a") })),
    );
    await writeFile(join(server.directory, "format.json"), '{"version":2}\n');
    await server.use("", async ({ stored }) => assert.equal(stored.entries.length, 1));
  });

  it("reports a snapshot read error as a disk error and does not delete the snapshot", async () => {
    await using server = await TestDataDir.create();
    const snapshot = join(server.directory, "raft", "snapshots", "1-1-1");
    await server.use("", async () => undefined);
    // Cause a read error by creating a directory in place of the file. A permission error would not
    // affect root.
    await mkdir(join(snapshot, "meta.json"), { recursive: true });
    await assert.rejects(openLevelDbStorage(server), {
      code: "disk",
      message: /Cannot read ".*meta\.json"/,
    });
    assert.deepEqual(await readdir(snapshot), ["meta.json"]);
  });

  it("accepts keys from keygen as well as swarm unlock keys, and never includes a key in an error", async () => {
    await using server = await TestDataDir.create();
    const secret = randomBytes(32).toString("base64");
    for (const [text, wrong] of [
      [`${secret}\n`, false],
      [`\ufeff# disk\r\n\r\n  ${secret.slice(0, 43)}  \r\n`, false],
      [`SWMKEY-1-${secret.slice(0, 43)}`, false],
      ["", true],
      [`${secret}${secret}`, true],
      [secret.slice(0, 30), true],
    ] as const) {
      const path = join(server.directory, "..", "key");
      await writeFile(path, text);
      const opened = DataEncryption.open({ ...server, keyFile: path });
      if (!wrong) await opened;
      else
        await assert.rejects(
          opened,
          (error: Error) =>
            /data_key_file ".*key": (?:line 1 is not a valid key|it holds no key); `kvorum keygen` prints one$/.test(
              error.message,
            ) && !error.message.includes(secret.slice(0, 10)),
        );
    }
    await assert.rejects(DataEncryption.open({ ...server, keyFile: "/nowhere" }), {
      code: "config",
    });
  });
});

type Stored = Awaited<ReturnType<Awaited<ReturnType<typeof openLevelDbStorage>>["log"]["load"]>>;
interface Opened extends Pick<Awaited<ReturnType<typeof openLevelDbStorage>>, "log" | "snapshots"> {
  readonly encryption: DataEncryption;
  readonly files: DataEncryption["files"];
  readonly stored: Stored;
}

/** A test data directory that follows the same open and close sequence as a server. */
class TestDataDir implements AsyncDisposable {
  readonly directory: string;
  readonly platform: StorageFixture["platform"];
  readonly #bench: StorageFixture;

  private constructor(bench: StorageFixture) {
    this.#bench = bench;
    this.platform = bench.platform;
    this.directory = join(bench.directory, "data");
  }

  static async create(): Promise<TestDataDir> {
    return new TestDataDir(await StorageFixture.create());
  }

  async key(name: string): Promise<string> {
    const path = join(this.directory, "..", name);
    await writeFile(path, `${randomBytes(32).toString("base64")}\n`);
    return path;
  }

  async use(keyFile: string, run: (opened: Opened) => Promise<void>): Promise<void> {
    const { directory } = this;
    const encryption = await DataEncryption.open({ ...this, keyFile });
    const platform = { ...this.platform, files: encryption.files };
    await using _directory = await openDataDirectory({ platform, directory, encryption });
    await using storage = await openLevelDbStorage({ platform, directory, encryption });
    await run({
      ...storage,
      encryption,
      files: encryption.files,
      stored: await storage.log.load(),
    });
  }

  waitUntilEncrypted(): Promise<boolean> {
    return until("everything is encrypted with the newest key", async () =>
      /"complete":true/.test(await readFile(join(this.directory, "encryption.json"), "utf8")),
    );
  }

  async countFilesContaining(text: string): Promise<number> {
    let count = 0;
    for (const name of await readdir(this.directory, { recursive: true })) {
      const path = join(this.directory, name);
      if ((await stat(path)).isFile() && (await readFile(path)).includes(text)) count++;
    }
    return count;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#bench[Symbol.asyncDispose]();
  }
}

function markerEntry(index: number) {
  const [entry] = commands(index, index);
  assert.ok(entry?.kind === "command");
  return { ...entry, data: Buffer.alloc(5000, MARKER) };
}
