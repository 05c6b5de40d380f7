import type { Clock } from "../../../../lib/platform/index.ts";
import { stripPrefixLength } from "../../../../lib/util/net/subnet.ts";
import type { NodeNetworks } from "../../../../model/workload/index.ts";
import type { IpamBackend } from "./plugin/ipam-driver.ts";

/**
 * How long a stopped task's IP address stays reserved for its container, so that `docker restart`
 * can reuse it.
 */
const IP_RELEASE_GRACE_PERIOD_MS = 60_000;

/** Allocates addresses for standalone containers. */
export interface ClusterAddressAllocator {
  readonly nodeId: string;
  /**
   * Allocates an address and returns it with its prefix length. `address` is the requested address,
   * or empty for any. Rejects if allocation fails.
   */
  attach(networkId: string, address: string): Promise<string>;
  /** Allocates an address for the node itself, unless it has one. */
  attachNode(networkId: string): Promise<unknown>;
  /** Releases an address. */
  detach(networkId: string, address: string): Promise<unknown>;
}

export interface ContainerAddressTrackerOptions {
  readonly clock: Pick<Clock, "now">;
  /** Throws an error with code `unavailable` if the node is not part of a cluster. */
  cluster(): ClusterAddressAllocator;
  /** Returns the latest update from the cluster, or `undefined` before the first one. */
  getLatestNetworks(): NodeNetworks | undefined;
}

/**
 * Tracks the overlay addresses of this node's containers. Task addresses are preallocated.
 * Standalone containers get an address from the cluster on start and release it on exit.
 */
export class ContainerAddressTracker implements IpamBackend {
  readonly #options: ContainerAddressTrackerOptions;
  /**
   * Network and address of each task container that the task runner has registered, and whether
   * the container is limited to that address.
   */
  readonly #tasks = new Map<string, boolean>();
  /** Network and address of each standalone container started during this run of the agent. */
  readonly #allocated = new Set<string>();
  /** Addresses to release as soon as a server is reachable. */
  readonly #pendingReleases = new Set<string>();
  /**
   * The time at which each task address was released. A released address stays reserved briefly,
   * because `docker restart` releases the address and requests it again, possibly after the cluster
   * has ended the task.
   */
  readonly #released = new Map<string, number>();

  constructor(options: ContainerAddressTrackerOptions) {
    this.#options = options;
  }

  /**
   * Registers the address (without prefix length) of a task container that is about to be created.
   */
  expect(networkId: string, address: string, isConfined = false): void {
    this.#tasks.set(`${networkId} ${address}`, isConfined);
  }

  /** Reports whether the container with this address may send only from its own addresses. */
  isConfined(networkId: string, address: string): boolean {
    return this.#tasks.get(`${networkId} ${address}`) === true;
  }

  isTaskAddress(networkId: string, address: string): boolean {
    const key = `${networkId} ${address}`;
    this.#expireReleased();
    return this.#tasks.has(key) || this.#released.has(key) || this.#isKnownTask(networkId, address);
  }

  async allocate(networkId: string, wanted: string): Promise<string> {
    const address = await this.#options.cluster().attach(networkId, wanted);
    this.#allocated.add(`${networkId} ${stripPrefixLength(address)}`);
    return address;
  }

  async release(networkId: string, address: string): Promise<void> {
    const key = `${networkId} ${address}`;
    const wasAllocated = this.#allocated.delete(key);
    const isTask = this.#tasks.delete(key) || this.#isKnownTask(networkId, address);
    // Only task containers can join a non-attachable network. An address on such a network
    // therefore belongs to a task, even if the task started before this agent process.
    const onlyTasks =
      !wasAllocated &&
      this.#options.getLatestNetworks()?.attachable.some(({ id }) => id === networkId) === false;
    this.#expireReleased();
    if (isTask || onlyTasks) this.#released.set(key, this.#options.clock.now());
    if (isTask) return;
    this.#pendingReleases.add(key);
    await this.flushReleases();
  }

  /**
   * Releases the addresses of containers that exited while the agent was down. `addresses` lists
   * those of the remaining containers, without prefix lengths.
   */
  async keepOnly(networkId: string, addresses: ReadonlySet<string>): Promise<void> {
    const network = this.#options
      .getLatestNetworks()
      ?.attachable.find(({ id }) => id === networkId);
    for (const { nodeId, address, isNode } of network?.containers ?? []) {
      const key = `${networkId} ${stripPrefixLength(address)}`;
      if (
        nodeId === this.#options.cluster().nodeId &&
        isNode !== true &&
        !addresses.has(stripPrefixLength(address)) &&
        !this.#allocated.has(key)
      )
        this.#pendingReleases.add(key);
    }
    await this.flushReleases();
  }

  /**
   * Sends the pending releases. Rejects if no server is reachable, in which case they stay pending.
   */
  async flushReleases(): Promise<void> {
    for (const key of this.#pendingReleases) {
      const [networkId = "", address = ""] = key.split(" ");
      await this.#options.cluster().detach(networkId, address);
      this.#pendingReleases.delete(key);
    }
  }

  #expireReleased(): void {
    const now = this.#options.clock.now();
    for (const [key, releasedAt] of this.#released)
      if (now - releasedAt > IP_RELEASE_GRACE_PERIOD_MS) this.#released.delete(key);
  }

  /**
   * Checks the cluster state for a task address, which covers tasks started by a previous run of
   * the agent.
   */
  #isKnownTask(networkId: string, address: string): boolean {
    const { network, members } =
      this.#options.getLatestNetworks()?.networks.find((one) => one.network.id === networkId) ?? {};
    if (network?.containers?.some((container) => stripPrefixLength(container.address) === address))
      return false;
    return (members?.[this.#options.cluster().nodeId] ?? []).some((task) =>
      task.split(" ").includes(address),
    );
  }
}
