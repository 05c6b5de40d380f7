import { join } from "node:path";
import type { Files } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { SerialQueue } from "../../lib/util/serial-queue.ts";
import type { Admission, NodeAccess, NodeRole } from "../../model/index.ts";
import type { ClusterOptions } from "../../orchestrator/index.ts";
import type { AgentIdentity } from "../roles/index.ts";
import { maxWaitingChanges } from "./limits.ts";

/** What commands made of this agent: the swarm it is in, and how it comes back into it. */
export interface Membership {
  readonly role: NodeRole;
  readonly nodeId: string;
  readonly datacenter: string;
  /** It began the cluster, and nobody has confirmed yet that there is one. */
  readonly founds: boolean;
  /** What that cluster begins with. */
  readonly founding?: ClusterOptions | undefined;
  /** Gossip addresses of servers. */
  readonly servers: readonly string[];
  /** Base64; empty where gossip is not encrypted. */
  readonly gossipKey: string;
  /** Its certificate from the cluster; `undefined` in a cluster that began before there were any: its nodes speak plainly. */
  readonly identity?: AgentIdentity | undefined;
  /** Its access token from the cluster; `undefined` where the cluster gave none. That of a founder, until it has one of its own, may do everything. */
  readonly access?: NodeAccess | undefined;
  /** `ip:port` where newcomers are taken in, once this node is a manager, and what others are told of it. */
  readonly listen: string;
  readonly advertise: string;
  readonly availability: Admission["availability"];
}

/**
 * Why an agent is what it is. `configured`: by its files and flags. `alone`: it left by a command, and is in no swarm until it is told to, or until it is started
 * anew with files and flags that say otherwise. `locked`: its data directory waits for the unlock key, and it is in no cluster until then.
 */
export type MembershipState = "configured" | "alone" | "locked" | Membership;

const FILE = "swarm.json";
const CLUSTER_FILES = [FILE, "acl-tokens.json", "serf/local.keyring", "serf/remote.keyring"];

/** The membership kept in a data directory. */
export class MembershipFile {
  readonly #files: Files;
  readonly #folder: string;
  /** The node's id, its certificate and its token may all be news at the same time. */
  readonly #writes = new SerialQueue(maxWaitingChanges);

  /** An empty `folder`: nothing is kept. */
  constructor(files: Files, folder: string) {
    this.#files = files;
    this.#folder = folder;
  }

  /** `undefined`: no command has made this agent a member. Rejects with `corrupt` and `disk`. */
  async read(): Promise<Membership | undefined> {
    if (this.#folder === "") return undefined;
    const text = (await this.#files.read(this.#path))?.toString("utf8");
    if (text === undefined) return undefined;
    try {
      return JSON.parse(text) as Membership;
    } catch (error) {
      throw new KvorumError("corrupt", `${this.#path} is damaged: it is not JSON`, { cause: error });
    }
  }

  async write(membership: Membership): Promise<void> {
    if (this.#folder === "") return;
    await this.#writes.run(async () => {
      await this.#files.makeFolder(this.#folder);
      await this.#files.replace(this.#path, Buffer.from(`${JSON.stringify(membership, undefined, 2)}\n`));
    });
  }

  /** Reads the files that joining a cluster overwrites. The returned function puts them back. */
  async checkpoint(): Promise<() => Promise<void>> {
    if (this.#folder === "") return async () => undefined;
    const hadStore = (await this.#files.list(join(this.#folder, "raft"))).length > 0;
    const paths = CLUSTER_FILES.map((name) => join(this.#folder, name));
    const saved = await Promise.all(paths.map(async (path) => ({ path, content: await this.#files.read(path) })));
    return () =>
      this.#writes.run(async () => {
        for (const { path, content } of saved) await (content === undefined ? this.#files.remove(path) : this.#files.replace(path, content));
        if (!hadStore) await this.forgetStore();
      });
  }

  /** Takes away what this agent had of its cluster. What is its own (its id, its services and checks) stays. */
  async forget(): Promise<void> {
    await this.forgetStore();
    await this.forgetTokens();
    await this.#remove("serf");
    await this.#remove(FILE);
  }

  /** Takes away access tokens that the agent was given while it ran: no other cluster knows them. */
  forgetTokens(): Promise<void> {
    return this.#remove("acl-tokens.json");
  }

  /** Takes away the copy of the store that a server has. */
  forgetStore(): Promise<void> {
    return this.#remove("raft");
  }

  async #remove(name: string): Promise<void> {
    if (this.#folder !== "") await this.#files.remove(join(this.#folder, name));
  }

  get #path(): string {
    return join(this.#folder, FILE);
  }
}
