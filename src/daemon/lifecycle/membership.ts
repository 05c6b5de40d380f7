import { join } from "node:path";
import {
  deleteCoveredSets,
  EPOCH_FILE,
  listSavedSnapshots,
  listSetAside,
} from "../../cluster/storage/index.ts";
import type { FileSystem, Platform } from "../../lib/platform/index.ts";
import { SerialQueue } from "../../lib/util/async/serial-queue.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type {
  NodeAclCredentials,
  NodeAdmissionRequest,
  NodeRole,
} from "../../model/workload/index.ts";
import type { ClusterOptions } from "../../workloads/orchestrator/index.ts";
import type { AgentIdentity } from "../roles/index.ts";
import { MAX_QUEUED_MEMBERSHIP_CHANGES } from "./limits.ts";

/** The persisted result of `swarm init` or `swarm join`: the agent's swarm and how to rejoin it. */
export interface SwarmMembership {
  readonly role: NodeRole;
  readonly nodeId: string;
  /** The name with which the node was admitted, and to which its token is bound. */
  readonly nodeName?: string;
  readonly datacenter: string;
  /**
   * Whether this node must bootstrap the cluster. It stays true until the cluster is confirmed to
   * exist.
   */
  readonly founds: boolean;
  /** The initial settings of the cluster to bootstrap. */
  readonly founding?: ClusterOptions | undefined;
  /** The gossip addresses of the other servers, as this node last saw them. */
  readonly servers: readonly string[];
  /** The RPC addresses of those servers. Absent until a node of 0.8.0 or later has seen them. */
  readonly serverRpcAddresses?: readonly string[];
  /** The Base64 gossip key, or empty if gossip is not encrypted. */
  readonly gossipKey: string;
  /**
   * The node's cluster-issued certificate; `undefined` in older clusters, whose nodes use
   * plaintext.
   */
  readonly identity?: AgentIdentity | undefined;
  /**
   * The node's cluster-issued ACL token, if any. The bootstrap node uses the management token until
   * the cluster issues it a node token.
   */
  readonly access?: NodeAclCredentials | undefined;
  /**
   * The listen and advertise addresses (`ip:port`) for join requests, used while this node is a
   * manager.
   */
  readonly listen: string;
  readonly advertise: string;
  /** The agent's own IP address when those two were stored. They follow it when it changes. */
  readonly agentAddress?: string;
  readonly availability: NodeAdmissionRequest["availability"];
}

/**
 * The agent's swarm membership, or one of these states:
 *
 * `configured`: the configuration files and flags determine the agent's cluster.
 *
 * `alone`: the agent ran `swarm leave`. It is in no swarm until it joins one, or restarts with a
 * configuration that joins one.
 *
 * `locked`: the data directory needs the unlock key. The agent is in no cluster until it is
 * unlocked.
 */
export type MembershipState = "configured" | "alone" | "locked" | SwarmMembership;

const FILE = "swarm.json";
const CLUSTER_FILES = [
  FILE,
  EPOCH_FILE,
  "acl-tokens.json",
  "serf/local.keyring",
  "serf/remote.keyring",
];

/** Persists the membership in the data directory. */
export class MembershipFile {
  readonly #files: FileSystem;
  readonly #dataDir: string;
  /** Serializes writes, since the node ID, certificate and token can change concurrently. */
  readonly #writes = new SerialQueue(MAX_QUEUED_MEMBERSHIP_CHANGES);

  /** If `dataDir` is empty, nothing is persisted. */
  constructor(files: FileSystem, dataDir: string) {
    this.#files = files;
    this.#dataDir = dataDir;
  }

  /**
   * Returns the membership, or `undefined` if the agent has not created or joined a swarm. Rejects
   * with code `corrupt` or `disk`.
   */
  async read(): Promise<SwarmMembership | undefined> {
    if (this.#dataDir === "") return undefined;
    const text = (await this.#files.read(this.#path))?.toString("utf8");
    if (text === undefined) return undefined;
    try {
      return JSON.parse(text) as SwarmMembership;
    } catch (error) {
      throw new KvorumError("corrupt", `${this.#path} is damaged: it is not JSON`, {
        cause: error,
      });
    }
  }

  async write(membership: SwarmMembership): Promise<void> {
    if (this.#dataDir === "") return;
    await this.#writes.run(async () => {
      await this.#files.makeDirectory(this.#dataDir);
      const contents = Buffer.from(`${JSON.stringify(membership, undefined, 2)}\n`);
      await this.#files.replace(this.#path, contents);
    });
  }

  /**
   * Backs up the files that joining a cluster overwrites, and returns a function that restores
   * them.
   */
  async checkpoint(): Promise<() => Promise<void>> {
    if (this.#dataDir === "") return async () => undefined;
    const hadStore = (await this.#files.list(join(this.#dataDir, "raft"))).length > 0;
    const paths = CLUSTER_FILES.map((name) => join(this.#dataDir, name));
    const saved = await Promise.all(
      paths.map(async (path) => ({ path, content: await this.#files.read(path) })),
    );
    return () =>
      this.#writes.run(async () => {
        for (const { path, content } of saved)
          await (content === undefined
            ? this.#files.remove(path)
            : this.#files.replace(path, content));
        if (!hadStore) await this.deleteRaftData();
      });
  }

  /** Deletes the agent's cluster state. Its node ID, services and checks are kept. */
  async deleteClusterState(): Promise<void> {
    await this.deleteRaftData();
    await this.deleteTokens();
    await this.#remove("serf");
    await this.#remove(EPOCH_FILE);
    await this.#remove(FILE);
  }

  /** Deletes the ACL tokens that were set at runtime, which no other cluster would accept. */
  deleteTokens(): Promise<void> {
    return this.#remove("acl-tokens.json");
  }

  /**
   * Deletes a demoted manager's Raft data. Keeps the files in `raft/damaged` that may have writes
   * which the cluster lacks.
   */
  async deleteReplica(platform: Pick<Platform, "files" | "log">): Promise<void> {
    if (this.#dataDir === "") return;
    await deleteCoveredSets(platform, this.#dataDir, 0);
    if ((await listSetAside(this.#files, this.#dataDir)).length === 0) return this.deleteRaftData();
    for (const name of await this.#files.list(join(this.#dataDir, "raft")))
      if (name !== "damaged") await this.#remove(join("raft", name));
    await this.#deleteSavedSnapshots();
  }

  /** Deletes a server's Raft data, and the snapshots of it that upgrades and restores have saved. */
  async deleteRaftData(): Promise<void> {
    await this.#remove("raft");
    await this.#deleteSavedSnapshots();
  }

  async #deleteSavedSnapshots(): Promise<void> {
    if (this.#dataDir === "") return;
    for (const name of await listSavedSnapshots(this.#files, this.#dataDir))
      await this.#remove(name);
  }

  async #remove(name: string): Promise<void> {
    if (this.#dataDir !== "") await this.#files.remove(join(this.#dataDir, name));
  }

  get #path(): string {
    return join(this.#dataDir, FILE);
  }
}
