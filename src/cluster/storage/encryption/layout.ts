import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { wrapError } from "../../../lib/util/errors.ts";

// All names are relative to the data directory and use forward slashes.

/**
 * Paths that are exempt from encryption. Everything else that the agent writes to its data
 * directory is encrypted.
 */
const NEVER_ENCRYPTED: readonly RegExp[] = [
  // The agent needs these files before the encryption keys are available.
  /^(?:format\.json|encryption(?:-copy)?\.json|epoch\.json|node-id|overlay\.json)(?:\.tmp)?$/,
  /^lock(?:\.|$)/,
  // The Raft log encrypts each record itself, and `raft/synced` holds only a sequence number.
  /^raft\/(?:log(?:\.new)?(?:\/|$)|synced$)/,
  // Damaged files stay as they were found, and the markers hold no data.
  /^raft\/(?:damaged(?:\/|$)|refill|replaced)/,
  // The operator reads or writes these files directly.
  /^(?:acl-bootstrap-reset|raft\/peers\.(?:json|info))$/,
  // `kvorum recover` exchanges these files with the agent, and has no key.
  /^raft\/recovery-/,
  // Serf snapshots hold only member names and addresses, and are appended to line by line.
  /^serf\/[^/]+\.snapshot(?:\.|$)/,
  // Task process IDs and logs. Tasks outlive the agent and write these files directly.
  /^tasks(?:\/|$)/,
];

/**
 * Matches the files that the agent creates. Only these are encrypted in place, because operators
 * may also keep their own files in the data directory, such as logs, certificates or the key file.
 */
const AGENT_FILE =
  /^(?:(?:raft|serf|services|checks|watches)\/|(?:acl-tokens\.json|auto-config\.json|swarm\.json|traffic|restore-[0-9a-f-]{36})(?:\.tmp|\.new)?$)/;

export function isEncryptable(name: string): boolean {
  return name !== "" && !NEVER_ENCRYPTED.some((pattern) => pattern.test(name));
}

export function isAgentFile(name: string): boolean {
  return AGENT_FILE.test(name);
}

/** Reports whether a file is a temporary one that a killed process left behind. */
export function isStaleTempFile(name: string): boolean {
  return isAgentFile(name) && /\.(?:tmp|new)$/.test(name);
}

/** Reports whether a file is damaged data that was quarantined for inspection. */
export function isQuarantinedFile(name: string): boolean {
  return /^raft\/(?:torn-|snapshots\/damaged-)/.test(name);
}

/**
 * Lists the regular files that can be encrypted, without following links. Rejects with code `disk`.
 */
export async function listEncryptableFiles(
  dataDir: string,
  parent = "",
): Promise<readonly string[]> {
  const path = join(dataDir, parent);
  const entries = await readdir(path, { withFileTypes: true }).catch(
    (error: NodeJS.ErrnoException) => {
      // Ignore unreadable directories that the agent does not own, such as lost+found.
      if (error.code === "ENOENT" || (parent !== "" && !isAgentFile(parent))) return [];
      throw wrapError("disk", `Cannot list "${path}"`, error);
    },
  );
  const names: string[] = [];
  for (const entry of entries) {
    const name = parent + entry.name;
    if (!isEncryptable(name)) continue;
    if (entry.isFile()) names.push(name);
    // Follow symlinks for the agent's own directories, because operators may move those directories
    // to other disks.
    else if (
      entry.isDirectory() ||
      (parent === "" && isAgentFile(`${name}/`)) ||
      name === "raft/snapshots"
    )
      for (const child of await listEncryptableFiles(dataDir, `${name}/`)) names.push(child);
  }
  return names;
}
