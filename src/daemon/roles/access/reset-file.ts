import type { FileSystem } from "../../../lib/platform/index.ts";
import { decodeText } from "../../../lib/util/text-file.ts";

/**
 * Accesses the ACL bootstrap reset file in the leader's data directory. As in Consul, it contains
 * the reset index that allows one more bootstrap.
 */
export function openAclResetFile(
  files: FileSystem,
  dataDir: string,
): { read(): Promise<number | undefined>; remove(): Promise<void> } {
  const path = `${dataDir}/acl-bootstrap-reset`;
  return {
    async read() {
      const text = decodeText((await files.read(path)) ?? Buffer.alloc(0), path).trim();
      return /^\d+$/.test(text) ? Number(text) : undefined;
    },
    remove: () => files.remove(path),
  };
}
