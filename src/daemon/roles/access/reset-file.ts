import type { Files } from "../../../lib/platform/index.ts";
import { decodeText } from "../../../lib/util/text-file.ts";

/** Consul docs, reset of the ACL system: this file in the data directory of the leader names the index with which bootstrapping is allowed once more. */
export function resetFile(files: Files, folder: string): { read(): Promise<number | undefined>; remove(): Promise<void> } {
  const path = `${folder}/acl-bootstrap-reset`;
  return {
    async read() {
      const text = decodeText((await files.read(path)) ?? Buffer.alloc(0), path).trim();
      return /^\d+$/.test(text) ? Number(text) : undefined;
    },
    remove: () => files.remove(path),
  };
}
