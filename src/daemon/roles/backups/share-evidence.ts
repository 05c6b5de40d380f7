// Tells an unmounted share from a new directory, for a server that has never used it.
import { createHash } from "node:crypto";
import { dirname, resolve } from "node:path";
import { BACKUP_DIRECTORY_TAG, type GossipService } from "../../../cluster/gossip/index.ts";
import type { FileSystem } from "../../../lib/platform/index.ts";
import { ignoreOperationalError } from "../../../lib/util/errors.ts";
import type { ShareEvidence } from "../../backup/index.ts";
import { setTag } from "../self-reports.ts";

const DIGEST_LENGTH = 6;

type MountFiles = Pick<FileSystem, "read" | "space">;

export function createShareEvidence(
  directory: string,
  files: MountFiles,
  lan: GossipService | undefined,
): ShareEvidence {
  const path = resolve(directory);
  const pathDigest = computeDigest(path);
  return {
    announceMarker(markerId) {
      if (lan !== undefined)
        setTag(lan, BACKUP_DIRECTORY_TAG, pathDigest + computeDigest(markerId));
    },
    async explainMissingShare() {
      const mountPoint = await findMissingMount(files, path);
      if (mountPoint !== undefined) return `/etc/fstab lists "${mountPoint}", which is not mounted`;
      const markers = (lan?.members() ?? [])
        .filter(({ status }) => status === "alive")
        .flatMap(({ tags }) => tags.get(BACKUP_DIRECTORY_TAG) ?? [])
        .filter((value) => value.startsWith(pathDigest));
      // Servers with separate directories under one path have different markers.
      const isShared = new Set(markers).size < markers.length;
      return isShared ? "other servers share a directory at that path" : undefined;
    },
  };
}

function computeDigest(text: string): string {
  return createHash("sha256").update(text).digest("base64url").slice(0, DIGEST_LENGTH);
}

/** Returns a mount point of /etc/fstab that contains `path` and has nothing mounted on it. */
async function findMissingMount(files: MountFiles, path: string): Promise<string | undefined> {
  const mounted = await readMountPoints(files, "/proc/self/mounts");
  for (const point of await readMountPoints(files, "/etc/fstab")) {
    if (!`${path}/`.startsWith(`${point}/`) || mounted.includes(point)) continue;
    // The kernel lists a mount under another name if its path has a symbolic link.
    const [own, parent] = await Promise.all([files.space(point), files.space(dirname(point))]);
    if (own === undefined || own.device === parent?.device) return point;
  }
  return undefined;
}

/** Returns the mount points of a table in the format of fstab, or none if it is unreadable. */
async function readMountPoints(files: MountFiles, table: string): Promise<string[]> {
  const content = await files.read(table).catch(ignoreOperationalError);
  const entries = (content?.toString() ?? "").matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S*)/gm);
  return [...entries].map(([, point = ""]) => resolve(point.replaceAll("\\040", " ")));
}
