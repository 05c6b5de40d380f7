import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import {
  chmodSync,
  cpSync,
  lchownSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { freeLoopback } from "../../support/addresses.ts";
import { Machine, readTree } from "../../support/machine.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";

interface Failure {
  readonly error: RegExp;
  readonly settings?: Readonly<Record<string, unknown>>;
  /** Files of the data directory to overwrite, or to delete if the content is `undefined`. */
  readonly files?: Readonly<Record<string, string | undefined>>;
  readonly occupiedPort?: number;
  readonly damagesSnapshots?: true;
  /** LevelDB reorganizes its files whenever it is opened, without changing their content. */
  readonly opensLog?: true;
}

const FAILURES: Readonly<Record<string, Failure>> = {
  "no key": { error: /it is encrypted/, settings: { data_key_file: "" } },
  "a missing key file": { error: /data_key_file/, settings: { data_key_file: "/nonexistent/key" } },
  "two missing key files": {
    error: /"encryption\.json" is missing/,
    files: { "encryption.json": undefined, "encryption-copy.json": undefined },
  },
  "two damaged key files": {
    error: /encryption-copy\.json/,
    files: { "encryption.json": "{", "encryption-copy.json": "{" },
  },
  "a missing format.json": {
    error: /format\.json": it is missing/,
    files: { "format.json": undefined },
  },
  "a newer format": { error: /format 99 is newer/, files: { "format.json": '{"version":99}' } },
  "the log of a Consul server": {
    error: /belongs to a Consul server/,
    files: { "raft/raft.db": "bolt" },
  },
  "a damaged node ID": {
    error: /is not a node id/,
    files: { "node-id": "nonsense" },
    settings: { node_id: "" },
  },
  "a damaged swarm.json": { error: /swarm\.json is damaged/, files: { "swarm.json": "{" } },
  "an invalid peers.json": { error: /peers\.json/, files: { "raft/peers.json": "[1" } },
  "a damaged log": { error: /CURRENT/, files: { "raft/log/CURRENT": "nonsense" } },
  "damaged snapshots": {
    error: /but there is no snapshot/,
    damagesSnapshots: true,
    opensLog: true,
  },
  "a damaged gossip keyring": { error: /keyring/, files: { "serf/local.keyring": "{" } },
  "a missing CA file": {
    error: /nonexistent/,
    settings: { ca_file: "/nonexistent/ca.pem", verify_outgoing: true },
  },
  "a missing HTTPS certificate": {
    error: /nonexistent/,
    settings: {
      ports: { dns: -1, https: 8501 },
      cert_file: "/nonexistent/a",
      key_file: "/nonexistent/b",
    },
  },
  "an occupied server port": { error: /:8300/, occupiedPort: 8300 },
  "an occupied gossip port": { error: /:8301/, occupiedPort: 8301 },
  "an occupied HTTP port": { error: /:8500/, occupiedPort: 8500 },
  "an occupied DNS port": {
    error: /:8600/,
    occupiedPort: 8600,
    settings: { ports: { dns: 8600 } },
  },
};

const NOBODY = 65_534;

describe("an encrypted server that fails to start", { timeout: 340_000 }, () => {
  const directory = createTempDirectory("failed-start");
  const original = join(directory, "original");
  const keyFile = join(directory, "key");
  const baseSettings = {
    engine: "none",
    server: true,
    bootstrap: true,
    data_key_file: keyFile,
    raft_snapshot_threshold: 10,
    raft_trailing_logs: 1,
  };
  let server: Machine;

  function resetDataDir(): void {
    rmSync(server.dataDir, { recursive: true });
    cpSync(original, server.dataDir, { recursive: true });
  }

  function fingerprint({ opensLog }: Failure): readonly string[] {
    const files = [...readTree(server.dataDir)].filter(
      ([path]) => opensLog !== true || !path.startsWith("raft/log/"),
    );
    return files.map(
      ([path, content]) => `${path} ${createHash("sha256").update(content).digest("hex")}`,
    );
  }

  function damage({ files = {}, damagesSnapshots }: Failure): void {
    for (const [name, content] of Object.entries(files)) {
      if (content === undefined) rmSync(join(server.dataDir, name));
      else writeFileSync(join(server.dataDir, name), content);
    }
    const snapshots = join(server.dataDir, "raft", "snapshots");
    if (damagesSnapshots)
      for (const name of readdirSync(snapshots))
        writeFileSync(join(snapshots, name, "state.bin"), "damaged");
  }

  before(async () => {
    server = new Machine({ name: "s1", address: `${await freeLoopback()}.1`, directory });
    writeFileSync(keyFile, `${randomBytes(32).toString("base64")}\n`);
    server.settings = { ...baseSettings, encrypt: randomBytes(32).toString("base64") };
    await server.start();
    // With a short log, each snapshot replaces the previous one, so they rarely exist together.
    const snapshots = new Set<string>();
    await until("the log has been compacted", async () => {
      await server.run(["kv", "put", "greeting", "hello"]);
      for (const name of readdirSync(join(server.dataDir, "raft", "snapshots")))
        if (/^\d/.test(name)) snapshots.add(name);
      return snapshots.size > 2;
    });
    await server.stop();
    cpSync(server.dataDir, original, { recursive: true });
    // Add a new key, so that any unwanted write is detectable. A start that got far enough would
    // rotate the key and change the node ID.
    writeFileSync(
      keyFile,
      `${randomBytes(32).toString("base64")}\n${readFileSync(keyFile, "utf8")}`,
    );
  });

  after(async () => {
    await server.kill();
    removeDirectory(directory);
  });

  for (const [name, failure] of Object.entries(FAILURES)) {
    it(`reports the cause and changes nothing on disk: ${name}`, async (t) => {
      resetDataDir();
      damage(failure);
      if (failure.occupiedPort !== undefined) {
        const listener = createServer().listen(failure.occupiedPort, server.address);
        t.after(() => listener.close());
        await once(listener, "listening");
      }
      server.settings = {
        ...baseSettings,
        node_id: "11111111-2222-4333-8444-555555555555",
        ...failure.settings,
      };
      const expected = fingerprint(failure);
      const logOffset = server.program.log().length;

      const { code } = await server.spawn().exited;

      assert.equal(code, 1);
      assert.match(server.program.log().slice(logOffset), failure.error);
      assert.deepEqual(fingerprint(failure), expected);
    });
  }

  it("keeps all files owned by the directory's owner when root runs a recovery", async (t) => {
    if (process.getuid?.() !== 0) return cannotRun(t, "root");
    resetDataDir();
    const paths = (): readonly string[] =>
      ["", ...readdirSync(server.dataDir, { recursive: true })].map((name) =>
        join(server.dataDir, String(name)),
      );
    for (const path of paths()) lchownSync(path, NOBODY, NOBODY);
    chmodSync(directory, 0o755);
    chmodSync(keyFile, 0o600);

    await server.run([
      "operator",
      "raft",
      "recover",
      `-data-dir=${server.dataDir}`,
      `-data-key-file=${keyFile}`,
      "-yes",
    ]);

    assert.deepEqual(
      paths().filter((path) => statSync(path).uid !== NOBODY),
      [],
    );
  });

  it("starts with its data intact and applies the new key once the error is fixed", async () => {
    resetDataDir();
    server.settings = baseSettings;
    await server.start();
    assert.equal(await until("a leader", () => server.run(["kv", "get", "greeting"])), "hello");
    await until("the key has changed", () =>
      /"current":2,"complete":true/.test(
        readFileSync(join(server.dataDir, "encryption.json"), "utf8"),
      ),
    );
  });
});
