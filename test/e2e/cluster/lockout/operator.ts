import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DataEncryption } from "../../../../src/cluster/storage/index.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { findUnlockKey, Machine } from "../../../support/machine.ts";
import { until, untilSucceeds } from "../../../support/until.ts";

/** The prefix of every stored value. Tests search the disk for it to detect plaintext. */
const VALUE_MARKER = "confidential-value";
/** Take snapshots frequently, so that restarts and key changes also exercise snapshots. */
const SETTINGS = { engine: "none", raft_snapshot_threshold: 20, raft_trailing_logs: 5 };

export type Role = "manager" | "worker";

interface Backup {
  readonly values: ReadonlyMap<string, string>;
  readonly token: string;
}

/**
 * Operates a cluster through the CLI, as the manual describes, and remembers only what an operator
 * would: the keys and tokens that commands printed, and the writes that were acknowledged.
 */
export class Operator {
  readonly machines: readonly Machine[];
  readonly roles = new Map<Machine, Role>();
  /** The current unlock key, or an empty string while autolock is off. */
  unlockKey = "";
  backup: Backup | undefined;
  readonly #directory: string;
  #values = new Map<string, string>();
  /**
   * The previous unlock key of each manager that may not have applied the latest key change yet.
   */
  readonly #previousKeys = new Map<Machine, string>();
  readonly #secrets = [VALUE_MARKER, "PRIVATE KEY"];
  #writes = 0;

  constructor(directory: string, addresses: readonly string[]) {
    this.#directory = directory;
    this.machines = addresses.map(
      (address, at) =>
        new Machine({ name: `h${at + 1}`, address, directory: join(directory, `h${at + 1}`) }),
    );
  }

  get members(): readonly Machine[] {
    return [...this.roles.keys()];
  }

  get managers(): readonly Machine[] {
    return this.members.filter((machine) => this.roles.get(machine) === "manager");
  }

  /** Erases all machines and creates a new cluster on one of them. */
  async createCluster(first: Machine): Promise<void> {
    await this.killAll();
    for (const machine of this.machines) {
      rmSync(machine.dataDir, { recursive: true, force: true });
      machine.settings = SETTINGS;
      machine.token = "";
    }
    this.roles.clear();
    this.#values = new Map();
    this.unlockKey = "";
    await first.start();
    await first.init();
    this.roles.set(first, "manager");
    this.#secrets.push(first.token);
  }

  async join(machine: Machine, manager: Machine, role: Role): Promise<void> {
    if (!machine.running) await machine.start();
    await machine.join(manager, role);
    this.roles.set(machine, role);
  }

  async write(machine: Machine, key: string): Promise<void> {
    const value = `${VALUE_MARKER}-${++this.#writes}`;
    await machine.run(["kv", "put", key, value]);
    this.#values.set(key, value);
  }

  /** Runs a command that turns autolock on or off, or rotates the unlock key. */
  async changeUnlockKey(manager: Machine, argv: readonly string[]): Promise<void> {
    for (const other of this.managers)
      if (other !== manager) this.#previousKeys.set(other, this.unlockKey);
    this.unlockKey = findUnlockKey(await manager.run(argv));
    if (this.unlockKey !== "") this.#secrets.push(this.unlockKey.slice("SWMKEY-1-".length));
  }

  async rotateGossipKey(manager: Machine): Promise<void> {
    const oldKeys = new Set((await manager.run(["keyring", "-list"])).match(/\S{43}=/g));
    const key = randomBytes(32).toString("base64");
    this.#secrets.push(key);
    // Retry each keyring request, because a member that has just restarted may miss it. The
    // requests are idempotent.
    for (const flag of [
      `-install=${key}`,
      `-use=${key}`,
      ...[...oldKeys].map((old) => `-remove=${old}`),
    ])
      await until(`keyring ${flag}`, async () => (await manager.try(["keyring", flag])).code === 0);
  }

  /**
   * Rotates the data encryption key, keeping the current key as a secondary key. Enables
   * `data_key_file` if it is not set yet.
   */
  async rotateDataKey(machine: Machine): Promise<void> {
    const path = this.#getKeyFilePath(machine);
    const [current = ""] = usesKeyFile(machine) ? readFileSync(path, "utf8").split("\n") : [];
    writeFileSync(path, `${randomBytes(32).toString("base64")}\n${current}\n`);
    await machine.reload({ ...SETTINGS, data_key_file: path });
  }

  async removeDataKey(machine: Machine): Promise<void> {
    await machine.reload(SETTINGS);
  }

  async saveBackup(manager: Machine): Promise<void> {
    await manager.run(["snapshot", "save", join(this.#directory, "backup.snap")]);
    this.backup = { values: new Map(this.#values), token: manager.token };
  }

  /** Restores the backup, and continues with the token that was in use when it was saved. */
  async restore(manager: Machine): Promise<void> {
    assert.ok(this.backup !== undefined);
    await manager.run(["snapshot", "restore", join(this.#directory, "backup.snap")]);
    this.#values = new Map(this.backup.values);
    for (const member of this.members) member.token = this.backup.token;
  }

  async restart(machines: readonly Machine[], how: "stop" | "kill"): Promise<void> {
    await Promise.all(machines.map((machine) => machine[how]()));
    await Promise.all(machines.map((machine) => machine.start()));
    for (const machine of machines) {
      if ((await machine.state()) !== "locked") continue;
      if ((await machine.try(["swarm", "unlock"], this.unlockKey)).code === 0) continue;
      await machine.run(["swarm", "unlock"], this.#previousKeys.get(machine) ?? this.unlockKey);
    }
  }

  async killAll(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.kill()));
  }

  /**
   * Checks that every node is healthy and has every acknowledged write. Also checks that each data
   * directory can be opened and, if encrypted, contains no plaintext secrets.
   */
  async checkInvariants(): Promise<void> {
    await this.#checkNodes();
    for (const member of this.members) await this.#checkValues(member);
    for (const member of this.members) await this.#checkDisk(member);
    this.#previousKeys.clear();
  }

  async #checkNodes(): Promise<void> {
    const expected = this.members
      .map((member) =>
        `${member.name} Ready ${this.roles.get(member) === "manager" ? "Reachable" : ""}`.trim(),
      )
      .sort();
    for (const manager of this.managers) {
      await eventually(`${manager.name} lists all nodes as ready`, async () => {
        const lines = await manager.lines([
          "node",
          "ls",
          "--format",
          "{{.Hostname}} {{.Status}} {{.ManagerStatus}}",
        ]);
        assert.deepEqual(
          lines.map((line) => line.replace("Leader", "Reachable").trim()),
          expected,
        );
      });
      const shown = await manager.try(["swarm", "unlock-key", "-q"]);
      assert.equal(
        shown.out.trim(),
        this.unlockKey,
        `${manager.name} shows another unlock key: ${shown.err}`,
      );
    }
  }

  async #checkValues(member: Machine): Promise<void> {
    const output = await untilSucceeds(`${member.name} can read`, () =>
      member.run(["kv", "get", "-recurse"]),
    );
    const expected = [...this.#values].map(([key, value]) => `${key}:${value}`).sort();
    assert.deepEqual(
      output === "" ? [] : output.split("\n").sort(),
      expected,
      `${member.name} has other values`,
    );
  }

  async #checkDisk(member: Machine): Promise<void> {
    const isAutolocked = this.unlockKey !== "" && this.roles.get(member) === "manager";
    await using scope = new Scope();
    const platform = createRealPlatform(scope, { log: { level: "error", write: () => undefined } });
    // The data directory must open with the newest data key alone.
    const keyFile = usesKeyFile(member) ? `${this.#getKeyFilePath(member)}.newest` : "";
    if (keyFile !== "")
      writeFileSync(
        keyFile,
        readFileSync(this.#getKeyFilePath(member), "utf8").split("\n")[0] ?? "",
      );
    const encryption = await DataEncryption.open({ platform, directory: member.dataDir, keyFile });
    assert.equal(encryption.locked, isAutolocked, `whether ${member.name} would start locked`);
    if (isAutolocked)
      assert.ok(
        encryption.unlock(this.unlockKey),
        `the unlock key does not open the disk of ${member.name}`,
      );

    await eventually(`${member.name} has rewritten its files`, async () => {
      if (isAutolocked || keyFile !== "")
        return assert.deepEqual(member.findPlaintext(this.#secrets), []);
      assert.ok(!existsSync(join(member.dataDir, "encryption.json")));
      // Finding a secret in an unencrypted directory also proves that the plaintext search works.
      assert.ok(member.findPlaintext(this.#secrets).includes("swarm.json"));
    });
  }

  #getKeyFilePath(machine: Machine): string {
    return join(this.#directory, `${machine.name}.key`);
  }
}

export function usesKeyFile(machine: Machine): boolean {
  return machine.settings["data_key_file"] !== undefined;
}

async function eventually(what: string, check: () => Promise<void>): Promise<void> {
  await until(what, () => check().then(() => true));
}
