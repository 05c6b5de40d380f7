import { KvorumError } from "../../lib/util/errors.ts";
import {
  asLogIndex,
  asNodeId,
  asTerm,
  type LogIndex,
  type NodeId,
  type Term,
} from "../../lib/util/ids.ts";

interface SnapshotArchiveServerInfo {
  readonly id: NodeId;
  readonly address: string;
  readonly suffrage: "voter" | "learner";
  readonly name: string;
}

/** Snapshot metadata. Structurally identical to Raft's `SnapshotMeta`. */
export interface ArchiveMeta {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: {
    readonly servers: readonly SnapshotArchiveServerInfo[];
    readonly epoch?: string;
    /** Only a recovery decodes this. */
    readonly lineage?: unknown;
  };
  readonly configurationIndex: LogIndex;
  /** Set by a salvage whose state may lack writes from before `index`. */
  readonly hasGaps?: boolean | undefined;
}

/** Contents of `meta.json`: Consul's fields, plus `Kvorum` with the state format version. */
export interface ArchiveHeader extends ArchiveMeta {
  /** Snapshot ID in Consul's format, `term-index-milliseconds`. */
  readonly id: string;
  readonly sizeBytes: number;
  /** Consul's version of `meta.json`: 1. */
  readonly version: number;
  /** Version of Kvorum's state format, or `undefined` if the snapshot was written by Consul. */
  readonly stateFormat: number | undefined;
}

/** The state format that this program writes and reads. */
export const STATE_FORMAT_VERSION = 1;

export function encodeArchiveMeta(header: Omit<ArchiveHeader, "version">): Buffer {
  const { id, index, term, configuration, configurationIndex, sizeBytes, stateFormat } = header;
  const servers = configuration.servers.map((server) => ({
    Suffrage: server.suffrage === "voter" ? 0 : 1,
    ID: server.id,
    Address: server.address,
    Name: server.name,
  }));
  const json = {
    Version: 1,
    ID: id,
    Index: index,
    Term: term,
    Peers: null,
    Configuration: { Servers: servers },
    ConfigurationIndex: configurationIndex,
    Size: sizeBytes,
    Kvorum:
      stateFormat === undefined
        ? undefined
        : {
            StateFormat: stateFormat,
            LogEpoch: configuration.epoch,
            Lineage: configuration.lineage,
            HasGaps: header.hasGaps || undefined,
          },
  };
  return Buffer.from(`${JSON.stringify(json)}\n`, "utf8");
}

/** Parses `meta.json`. Throws a plain `Error` if it is invalid. */
export function decodeArchiveMeta(bytes: Buffer): ArchiveHeader {
  const json = expectObject(JSON.parse(bytes.toString("utf8")), "it");
  const servers = expectObject(json["Configuration"], "Configuration")["Servers"];
  if (!Array.isArray(servers)) throw new Error("Servers is not a list");
  const kvorum = json["Kvorum"];
  const { LogEpoch: epoch, Lineage: lineage, HasGaps } = expectObject(kvorum ?? {}, "Kvorum");
  return {
    version: getUnsignedInteger(json, "Version"),
    id: getString(json, "ID"),
    index: asLogIndex(getUnsignedInteger(json, "Index")),
    term: asTerm(getUnsignedInteger(json, "Term")),
    configuration: {
      servers: servers.map(decodeServer),
      ...(typeof epoch === "string" && { epoch }),
      ...(lineage !== undefined && { lineage }),
    },
    ...(HasGaps === true && { hasGaps: true }),
    configurationIndex: asLogIndex(getUnsignedInteger(json, "ConfigurationIndex")),
    sizeBytes: getUnsignedInteger(json, "Size"),
    stateFormat:
      kvorum === undefined
        ? undefined
        : getUnsignedInteger(expectObject(kvorum, "Kvorum"), "StateFormat"),
  };
}

/**
 * Throws if the archived state cannot be restored by this version. Uses code `internal` to match
 * Consul.
 */
export function checkStateFormat(header: ArchiveHeader): void {
  if (header.stateFormat !== undefined && header.stateFormat > STATE_FORMAT_VERSION) {
    throw new KvorumError(
      "internal",
      `failed to read snapshot file: its state format ${header.stateFormat} is newer than ${STATE_FORMAT_VERSION}`,
    );
  }
}

function decodeServer(json: unknown): SnapshotArchiveServerInfo {
  const server = expectObject(json, "a server");
  const id = getString(server, "ID");
  if (id === "") throw new Error("a server has no ID");
  const name = server["Name"];
  return {
    id: asNodeId(id),
    address: getString(server, "Address"),
    suffrage: getUnsignedInteger(server, "Suffrage") === 0 ? "voter" : "learner",
    name: typeof name === "string" ? name : "",
  };
}

function expectObject(json: unknown, what: string): Readonly<Record<string, unknown>> {
  if (typeof json !== "object" || json === null) throw new Error(`${what} is not an object`);
  return json as Readonly<Record<string, unknown>>;
}

function getString(json: Readonly<Record<string, unknown>>, name: string): string {
  const value = json[name];
  if (typeof value !== "string") throw new Error(`${name} is not text`);
  return value;
}

function getUnsignedInteger(json: Readonly<Record<string, unknown>>, name: string): number {
  const value = json[name];
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0)
    throw new Error(`${name} is not a whole number`);
  return value;
}
