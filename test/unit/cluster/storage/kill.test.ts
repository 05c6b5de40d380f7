import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, it } from "node:test";
import {
  DataEncryption,
  openDataDirectory,
  openLevelDbStorage,
} from "../../../../src/cluster/storage/index.ts";
import { until } from "../../../support/until.ts";
import { assertEntries, commands, createSeededRandom, StorageFixture } from "./fixture.ts";

const ROUNDS = 4;

describe("storage after kill -9 [slow]", () => {
  it(`keeps every acknowledged entry across ${ROUNDS} kills`, async () => {
    await using bench = await StorageFixture.create();
    const random = createSeededRandom(7);
    let least = 0;
    for (let term = 1; term <= ROUNDS; term++) {
      least = await appendUntilKilled(bench.directory, { term, afterAcks: 20 + random(400) });

      const { entries, hardState } = await bench.loadStored();
      const last = entries.at(-1)?.index ?? 0;
      assert.ok(last >= least, `acknowledged up to ${least}, found up to ${last}`);
      assert.equal(hardState.term, term);
      assert.ok(entries.every((entry, at) => entry.index === at + 1));
      const newest = entries.at(-1);
      const sample = entries.filter(({ term: at }) => at === term).slice(0, 1);
      assertEntries(
        sample,
        commands(sample[0]?.index ?? 0, sample[0]?.index ?? 0, term, sizeOf(sample[0])),
      );
      assert.ok(newest !== undefined);
    }
  });

  it("keeps every acknowledged entry when killed during key changes", async () => {
    await using bench = await StorageFixture.create();
    const keys = [randomBytes(32).toString("base64"), randomBytes(32).toString("base64")];
    const keyFiles = [join(bench.directory, "a"), join(bench.directory, "b")];
    await writeFile(keyFiles[0] ?? "", keys.join("\n"));
    await writeFile(keyFiles[1] ?? "", keys.reverse().join("\n"));
    const directory = join(bench.directory, "data");
    const random = createSeededRandom(11);
    for (let term = 1; term <= ROUNDS; term++) {
      const least = await appendUntilKilled(directory, {
        term,
        afterAcks: 20 + random(300),
        keyFiles,
      });
      const encryption = await DataEncryption.open({
        platform: bench.platform,
        directory,
        keyFile: keyFiles[0] ?? "",
      });
      const platform = { ...bench.platform, files: encryption.files };
      await using _data = await openDataDirectory({ platform, directory, encryption });
      await using storage = await openLevelDbStorage({ platform, directory, encryption });
      const { entries } = await storage.log.load();
      assert.ok(
        (entries.at(-1)?.index ?? 0) >= least,
        `acknowledged up to ${least}, found up to ${entries.at(-1)?.index}`,
      );
      assert.ok(entries.every((entry, at) => entry.index === at + 1));
    }
  });
});

describe("toggling encryption during re-encryption [slow]", () => {
  it("retains a key while log records still use it, even if encryption was enabled only briefly", async () => {
    await using bench = await StorageFixture.create();
    const { platform, directory } = bench;
    const keyFile = join(directory, "key");
    await writeFile(keyFile, randomBytes(32).toString("base64"));
    const encryption = await DataEncryption.open({ platform, directory, keyFile });
    const use = async (file: string): Promise<void> => (await encryption.prepare(file))();
    let record = encryption.keys.seal("log", Buffer.from("entry"));
    const reseal = (): void => {
      record = encryption.keys.seal(
        "log",
        encryption.keys.open("log", record) ?? Buffer.from("lost"),
      );
    };
    let isInterrupted = false;
    using _log = encryption.attach({
      async reencrypt() {
        if (encryption.keys.current !== 0 || isInterrupted) return reseal();
        isInterrupted = true;
        await use(keyFile);
        reseal();
        await use("");
      },
    });
    await using _owned = await encryption.own();

    await use("");
    await until("the keys are dropped", () => encryption.keys.isEmpty);
    assert.deepEqual([isInterrupted, record.toString()], [true, "entry"]);
  });
});

/** Runs the appender, kills it, and returns the last index that it acknowledged. */
async function appendUntilKilled(
  directory: string,
  plan: {
    readonly term: number;
    readonly afterAcks: number;
    readonly keyFiles?: readonly string[];
  },
): Promise<number> {
  const script = join(import.meta.dirname, "appender.ts");
  const child = spawn(
    process.execPath,
    ["--import", "tsx", script, directory, String(plan.term), ...(plan.keyFiles ?? [])],
    {
      stdio: ["ignore", "pipe", "inherit"],
    },
  );
  let acknowledged = 0;
  let seen = 0;
  let rest = "";
  child.stdout.on("data", (bytes: Buffer) => {
    const lines = (rest + bytes.toString()).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) acknowledged = Number(line);
    seen += lines.length;
    if (seen >= plan.afterAcks) child.kill("SIGKILL");
  });
  const [, signal] = await once(child, "close");
  assert.equal(signal, "SIGKILL");
  return acknowledged;
}

function sizeOf(entry: { readonly kind: string; readonly data?: Uint8Array } | undefined): number {
  return entry?.data?.length ?? 0;
}
