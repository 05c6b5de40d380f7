import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { GossipService } from "../../../../src/cluster/gossip/index.ts";
import { createShareEvidence } from "../../../../src/daemon/roles/backups/share-evidence.ts";

const DIRECTORY = "/mnt/my share/store";
const ENTRY = "nas:/x\t/mnt/my\\040share/  nfs nofail 0 0\n";

function createFiles(fstab: string, mounts: string, shareDevice: number) {
  return {
    read: async (path: string) => Buffer.from(path === "/etc/fstab" ? fstab : mounts),
    space: async (path: string) => ({
      device: path === "/mnt/my share" ? shareDevice : 1,
      capacityBytes: 1,
      freeBytes: 1,
    }),
  };
}

describe("an empty backup directory", () => {
  for (const [condition, fstab, mounts, device, isNew] of [
    ["its entry in fstab is not mounted", ENTRY, "", 1, false],
    ["it is mounted", ENTRY, ENTRY, 1, true],
    ["it is mounted through a symbolic link", ENTRY, "", 2, true],
    ["its entry is a comment", ` #${ENTRY}`, "", 1, true],
    ["fstab has only other entries", "a / ext4\nb /mnt/my nfs\nc none swap", "", 1, true],
  ] as const)
    it(`is ${isNew ? "new" : "a missing share"} if ${condition}`, async () => {
      const share = createShareEvidence(DIRECTORY, createFiles(fstab, mounts, device), undefined);
      assert.equal((await share.explainMissingShare()) === undefined, isNew);
    });

  for (const [condition, path, markers, isNew] of [
    ["share it", `${DIRECTORY}/`, ["a", "a"], false],
    ["have one each", DIRECTORY, ["a", "b"], true],
    ["share another path", "/old", ["a", "a"], true],
  ] as const)
    it(`is ${isNew ? "new" : "a missing share"} if the other servers ${condition}`, async () => {
      const members: object[] = [];
      const lan = {
        members: () => members,
        localMember: () => ({ tags: new Map() }),
        setTags: (tags: unknown) => members.push({ status: "alive", tags }),
      } as unknown as GossipService;
      const files = createFiles("", "", 1);
      for (const marker of markers) createShareEvidence(path, files, lan).announceMarker(marker);
      const reason = await createShareEvidence(DIRECTORY, files, lan).explainMissingShare();
      assert.equal(reason === undefined, isNew);
    });
});
