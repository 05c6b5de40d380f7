import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { FileSystem, HostDisks, Logger } from "../../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import { formatMountAdoption } from "../../../../../src/model/workload/index.ts";
import { HostMountReader } from "../../../../../src/workloads/agent/tasks/mounts/host-mounts.ts";
import { MountRecordStore } from "../../../../../src/workloads/agent/tasks/mounts/mount-records.ts";
import { RequiredMountChecker } from "../../../../../src/workloads/agent/tasks/mounts/required-mounts.ts";
import { SkippingClock } from "../../../../support/skipping-clock.ts";
import { supervisedTask } from "./supervised.ts";

/** What is mounted at `/srv/db`. */
interface Disk {
  readonly type?: string;
  readonly source?: string;
  readonly root?: string;
  readonly uuid?: string | undefined;
  readonly fsid?: string | undefined;
}

const DISK = { uuid: "aaaa", fsid: "11" };
const OTHER_DISK = { uuid: "bbbb", fsid: "22" };
const SHARE = { type: "nfs4", source: "nas:/db" };
const UNMOUNTED = /nothing is mounted at \/srv\/db on node h1.*volume adopt --empty \/srv\/db@h1$/;
const REPLACED = /\/srv\/db on node h1 has another file system.*volume adopt \/srv\/db@h1$/;

/** A machine with a fake /proc, on which `/link` is a symbolic link to `/srv/db`. */
class Machine {
  readonly files = new Map([["/proc/7/comm", "dockerd\n"]]);
  isFull = false;
  checker = this.#startAgent();
  #disk: Disk | undefined;

  restartAgent(): void {
    this.checker = this.#startAgent();
  }

  mount(disk: Disk | undefined, ...otherLines: readonly string[]): void {
    const { type = "ext4", source = "/dev/sdb", root = "/" } = disk ?? {};
    const line = `2 1 8:16 ${root} /srv/db rw shared:2 - ${type} ${source} rw`;
    const lines = ["1 0 8:0 / / rw - ext4 /dev/sda rw", ...(disk ? [line] : []), ...otherLines];
    for (const pid of ["1", "self"]) this.files.set(`/proc/${pid}/mountinfo`, lines.join("\n"));
    this.#disk = disk;
  }

  /** Mounts a disk, or none, and returns why a task would wait. */
  async check(disk: Disk | undefined, point = "/srv/db"): Promise<string> {
    this.mount(disk);
    return (await this.checker.findProblem([point]))?.message ?? "";
  }

  adopt(at: number, allowsUnmounted = false): Promise<void> {
    return this.checker.follow([], formatMountAdoption("/srv/db", { at, allowsUnmounted }));
  }

  #startAgent(): RequiredMountChecker {
    const files = {
      list: async () => ["1", "7"],
      read: async (path: string) => this.files.get(path),
      replace: async (path: string, content: Buffer) => {
        if (this.isFull) throw new KvorumError("disk", "no space left");
        this.files.set(path, String(content));
      },
    } as unknown as FileSystem;
    const disks: HostDisks = {
      inspectDirectory: async (path) => ({
        realPath: path === "/link" ? "/srv/db" : path,
        contents: "data",
      }),
      findUuid: async () => this.#disk?.uuid,
      readFileSystemId: async () => this.#disk?.fsid,
    };
    const logger = { warn: () => undefined } as unknown as Logger;
    return new RequiredMountChecker({
      host: new HostMountReader({ clock: new SkippingClock(), disks, files }),
      records: new MountRecordStore(files, "mounts.json", logger),
      hasLocalEngine: true,
      getHostname: async () => "h1",
    });
  }
}

describe("a declared mount point", () => {
  const task = {
    ...supervisedTask({ ContainerSpec: { Image: "db" } }),
    serviceLabels: { "kvorum.volumes.mounts": "/srv/db/" },
  };

  it("blocks a first start until something is mounted", async () => {
    const machine = new Machine();
    machine.mount(undefined);
    await assert.rejects(machine.checker.checkTask(task), UNMOUNTED);
    machine.mount(DISK);
    await machine.checker.checkTask(task);
  });

  const changes: readonly (readonly [string, Disk, Disk | undefined, RegExp])[] = [
    ["the disk is missing", DISK, undefined, UNMOUNTED],
    ["only its automount point is left", SHARE, { type: "autofs", source: "systemd-1" }, UNMOUNTED],
    ["the disk has another UUID", { type: "xfs", uuid: "a" }, { type: "xfs", uuid: "b" }, REPLACED],
    ["a host without udev has another disk", { fsid: "1" }, { fsid: "2" }, REPLACED],
    ["udev's link is outdated", DISK, { ...DISK, fsid: "22" }, REPLACED],
    ["the disk can no longer be identified", DISK, {}, REPLACED],
    ["another share is mounted", SHARE, { ...SHARE, source: "nas:/old" }, REPLACED],
    ["a bind mount leads to another directory", DISK, { ...DISK, root: "/mnt/db" }, REPLACED],
  ];
  for (const [change, first, second, error] of changes)
    it(`blocks after a reboot if ${change}, until the first returns`, async () => {
      const machine = new Machine();
      assert.equal(await machine.check(first), "");
      machine.restartAgent();
      assert.match(await machine.check(second), error);
      assert.match(await machine.check(second), error);
      assert.equal(await machine.check(first), "");
    });

  it("accepts the same disk under another device name, or with only one of its IDs", async () => {
    const machine = new Machine();
    for (const disk of [{ fsid: "11" }, { ...DISK, source: "/dev/sdc" }, { uuid: "aaaa" }])
      assert.equal(await machine.check(disk), "");
  });

  it("ignores the ID of a file system that derives it from the device number", async () => {
    const machine = new Machine();
    for (const fsid of ["810", "820"])
      assert.equal(await machine.check({ type: "xfs", uuid: "a", fsid }), "");
  });

  it("can be named by a symbolic link, but not by a directory on its disk", async () => {
    const machine = new Machine();
    assert.equal(await machine.check(DISK, "/link"), "");
    assert.match(await machine.check(DISK, "/srv/db/data"), /nothing is mounted/);
  });

  it("counts as unmounted if a later mount hides it", async () => {
    const machine = new Machine();
    machine.mount(DISK, "3 1 8:32 / /srv rw - ext4 /dev/sdc rw");
    await assert.rejects(machine.checker.checkTask(task), UNMOUNTED);
  });

  it("blocks a container, but no process, if the agent cannot see the engine", async () => {
    const machine = new Machine();
    machine.files.delete("/proc/7/comm");
    assert.match(await machine.check(DISK), /cannot see whether \/srv\/db is mounted.* or remove/);
    await machine.checker.checkTask(task, { needsEngine: false });
  });

  it("is recorded when a running task gets the label", async () => {
    const machine = new Machine();
    machine.mount(DISK);
    await machine.checker.follow([task], undefined);
    assert.match(await machine.check(OTHER_DISK), REPLACED);
  });

  it("blocks nothing on a full disk, and is saved at a later check", async () => {
    const machine = new Machine();
    machine.isFull = true;
    assert.equal(await machine.check(DISK), "");
    machine.isFull = false;
    await machine.check(DISK);
    machine.restartAgent();
    assert.match(await machine.check(OTHER_DISK), REPLACED);
  });

  it("accepts only the disk that is there at an adoption", async () => {
    const machine = new Machine();
    await machine.check(DISK);
    machine.mount(OTHER_DISK);
    await machine.adopt(1);
    machine.restartAgent();
    machine.mount(DISK);
    await machine.adopt(1);
    assert.match(await machine.check(DISK), REPLACED);
    assert.equal(await machine.check(OTHER_DISK), "");
  });

  it("may be unmounted only after adopt --empty, and records the next disk", async () => {
    const machine = new Machine();
    await machine.check(DISK);
    machine.mount(undefined);
    await machine.adopt(1);
    assert.match(await machine.check(undefined), UNMOUNTED);
    assert.match(await machine.check(OTHER_DISK), REPLACED);
    machine.mount(undefined);
    await machine.adopt(2, true);
    assert.equal(await machine.check(undefined), "");
    assert.equal(await machine.check(OTHER_DISK), "");
    assert.match(await machine.check(undefined), UNMOUNTED);
  });
});
