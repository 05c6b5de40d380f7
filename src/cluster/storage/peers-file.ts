import { join } from "node:path";
import { type FileSystem, parseAddress } from "../../lib/platform/index.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { KvorumError, wrapError } from "../../lib/util/errors.ts";
import { asNodeId } from "../../lib/util/ids.ts";
import type { RaftConfiguration, RaftConfigurationServer } from "../raft/index.ts";

/** The contents of `raft/peers.json`, which an operator writes to recover from quorum loss. */
export type PeersFile =
  /** `["10.0.0.1:8300"]`, Consul's format for Raft protocol 2. The IDs are looked up in the log. */
  | { readonly kind: "addresses"; readonly addresses: readonly string[] }
  /** `[{"id": "…", "address": "10.0.0.1:8300", "non_voter": false}]`, the format for protocol 3. */
  | { readonly kind: "servers"; readonly servers: readonly RaftConfigurationServer[] };

const PEERS_INFO_TEXT = `At startup, this server checks this directory for a file named peers.json. Use that
file only to recover a cluster that has permanently lost a majority of its servers and can no longer
elect a leader.

The file replaces the Raft configuration. Writes that only the lost servers had stored are lost.

  1. Stop all remaining servers.
  2. Create the same peers.json in this directory on each of them:

     [
       { "id": "adf4238a-882b-9ddc-4a9d-5b6758e4159e", "address": "10.1.0.1:8300", "non_voter": false },
       { "id": "8b6dda82-3103-11e7-93ae-92361f002671", "address": "10.1.0.2:8300", "non_voter": false }
     ]

     "id" is the content of the file node-id in the server's data directory, and "address" is the
     server's RPC address. If every server is already in the Raft configuration, a list of addresses
     is enough: [ "10.1.0.1:8300", "10.1.0.2:8300" ].
  3. Start the servers. Each one applies the file and deletes it.
`;

/**
 * Reads `peers.json`, or returns `undefined` if it does not exist. Rejects with code `config` if it
 * is invalid.
 */
export async function readPeersFile(
  files: FileSystem,
  dataDir: string,
): Promise<PeersFile | undefined> {
  const path = peersPath(dataDir);
  const content = await files.read(path);
  if (content === undefined) return undefined;
  try {
    return decodePeers(JSON.parse(decodeText(content, path)));
  } catch (error) {
    throw wrapError("config", `Cannot recover from "${path}"`, error);
  }
}

/**
 * Converts a peers file to a Raft configuration. Server names are looked up in `known`, as are
 * server IDs if the file lists only addresses. Throws an error with code `config` if such an
 * address is not in `known`.
 */
export function toRaftConfiguration(file: PeersFile, known: RaftConfiguration): RaftConfiguration {
  const servers =
    file.kind === "servers"
      ? file.servers.map((server) => withKnownName(server, known))
      : file.addresses.map((address) => findByAddress(address, known));
  return { servers: [...servers].sort((a, b) => (a.id < b.id ? -1 : 1)) };
}

/** Deletes `peers.json` after it has been applied. */
export async function deletePeersFile(files: FileSystem, dataDir: string): Promise<void> {
  await files.remove(peersPath(dataDir));
}

/** Writes `peers.info`, which explains `peers.json` to operators, as Consul does. */
export async function writePeersInfo(files: FileSystem, dataDir: string): Promise<void> {
  const path = join(dataDir, "raft", "peers.info");
  if ((await files.size(path)) === undefined)
    await files.replace(path, Buffer.from(PEERS_INFO_TEXT));
}

function decodePeers(json: unknown): PeersFile {
  if (!Array.isArray(json) || json.length === 0) throw new Error("it is not a list of servers");
  const rows: readonly unknown[] = json;
  const addresses = rows.filter((row) => typeof row === "string");
  const file: PeersFile =
    addresses.length === rows.length
      ? { kind: "addresses", addresses: addresses.map(checkAddress) }
      : { kind: "servers", servers: rows.map(decodeServer) };
  rejectDuplicates(
    file.kind === "addresses"
      ? file.addresses
      : file.servers.flatMap(({ id, address }) => [id, address]),
  );
  if (file.kind === "servers" && !file.servers.some(({ suffrage }) => suffrage === "voter"))
    throw new Error("none of the servers is a voter");
  return file;
}

function decodeServer(json: unknown, at: number): RaftConfigurationServer {
  if (typeof json !== "object" || json === null)
    throw new Error(`server ${at + 1} is not an object`);
  const { id, address, non_voter: nonVoter = false } = json as Readonly<Record<string, unknown>>;
  if (typeof id !== "string" || id === "") throw new Error(`server ${at + 1} has no id`);
  if (typeof address !== "string") throw new Error(`server ${at + 1} has no address`);
  if (typeof nonVoter !== "boolean")
    throw new Error(`server ${at + 1}: non_voter is neither true nor false`);
  return {
    id: asNodeId(id.toLowerCase()),
    address: checkAddress(address),
    suffrage: nonVoter ? "learner" : "voter",
    name: "",
  };
}

function checkAddress(address: string): string {
  parseAddress(address);
  return address;
}

function rejectDuplicates(values: readonly string[]): void {
  const seen = new Set<string>();
  for (const value of values) {
    if (seen.has(value)) throw new Error(`"${value}" is listed twice`);
    seen.add(value);
  }
}

function withKnownName(
  server: RaftConfigurationServer,
  known: RaftConfiguration,
): RaftConfigurationServer {
  return { ...server, name: known.servers.find(({ id }) => id === server.id)?.name ?? "" };
}

function findByAddress(address: string, known: RaftConfiguration): RaftConfigurationServer {
  const server = known.servers.find((candidate) => candidate.address === address);
  if (server === undefined)
    throw new KvorumError(
      "config",
      `Cannot recover: the log has no server at "${address}"; give its id as well`,
    );
  return { ...server, suffrage: "voter" };
}

function peersPath(dataDir: string): string {
  return join(dataDir, "raft", "peers.json");
}
