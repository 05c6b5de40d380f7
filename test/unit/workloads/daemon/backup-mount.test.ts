import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { findMissingMount } from "../../../../src/workloads/daemon/joining/backup-mount.ts";

const FSTAB = `# <file system> <mount point> <type>
UUID=1234 / ext4 defaults 0 1
/swapfile none swap sw 0 0
nas:/export\t/no-such/backups/  nfs defaults 0 0
#nas:/old /no-such/old nfs defaults 0 0
//nas/share /no-such/my\\040share cifs defaults 0 0`;

function find(directory: string, mounts: string | undefined): Promise<string | undefined> {
  const read = async (path: string) => {
    const text = path === "/etc/fstab" ? FSTAB : mounts;
    return text === undefined ? undefined : Buffer.from(text);
  };
  return findMissingMount({ files: { read } }, directory);
}

describe("findMissingMount", () => {
  const ROOT = "overlay / overlay rw 0 0\n";

  it("finds a listed mount point at or above the directory that has nothing mounted", async () => {
    assert.equal(await find("/no-such/backups", ROOT), "/no-such/backups");
    assert.equal(await find("/no-such/backups/store", ROOT), "/no-such/backups");
    assert.equal(await find("/no-such/my share/store", ROOT), "/no-such/my share");
  });

  it("accepts a mounted share, and one that is mounted on demand", async () => {
    for (const type of ["nfs4", "autofs"])
      assert.equal(
        await find("/no-such/backups/store", `${ROOT}x /no-such/backups ${type} rw 0 0`),
        undefined,
      );
  });

  it("accepts a directory on no listed share, and a machine that lists no mounts", async () => {
    for (const directory of ["/no-such/backups-2", "/no-such/old", "s3://bucket/store", ""])
      assert.equal(await find(directory, ROOT), undefined, directory);
    assert.equal(await find("/no-such/backups", undefined), undefined);
  });
});
