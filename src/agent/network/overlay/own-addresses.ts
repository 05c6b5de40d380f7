import type { Clock } from "../../../lib/platform/index.ts";
import type { NodeNetworks } from "../../../model/index.ts";
import { RESTART_GRACE_MS } from "./limits.ts";
import type { AddressSource } from "./plugin/address-driver.ts";

/** Who gives addresses to containers that are no tasks. */
export interface AddressCluster {
  readonly nodeId: string;
  /** Gives one, with its prefix length; `address`: the one that is wanted, if any. Rejects with the reason. */
  attach(networkId: string, address: string): Promise<string>;
  /** Takes it back. */
  detach(networkId: string, address: string): Promise<unknown>;
}

export interface OwnAddressesOptions {
  readonly clock: Pick<Clock, "now">;
  /** Throws `unavailable` for a node that is in no cluster. */
  cluster(): AddressCluster;
  /** What the cluster said last; `undefined`: nothing yet. */
  said(): NodeNetworks | undefined;
}

/** The addresses of this node's containers on shared networks. Tasks come with theirs; others get one from the cluster when they start, and it gets them back. */
export class OwnAddresses implements AddressSource {
  readonly #with: OwnAddressesOptions;
  /** Network and address of each task that the runner has announced. */
  readonly #tasks = new Set<string>();
  /** The same of each other container that has started in this life of the agent. */
  readonly #given = new Set<string>();
  /** What the cluster is to get back as soon as it can be asked. */
  readonly #owed = new Set<string>();
  /**
   * Release times of task addresses. `docker restart` releases a container's address and requests
   * it again, and the cluster may have ended the task in between.
   */
  readonly #released = new Map<string, number>();

  constructor(options: OwnAddressesOptions) {
    this.#with = options;
  }

  /** A container with this address, without a prefix length, is about to be made for a task. */
  expect(networkId: string, address: string): void {
    this.#tasks.add(`${networkId} ${address}`);
  }

  isOfTask(networkId: string, address: string): boolean {
    const key = `${networkId} ${address}`;
    this.#expireReleased();
    return this.#tasks.has(key) || this.#released.has(key) || this.#isKnownTask(networkId, address);
  }

  async take(networkId: string, wanted: string): Promise<string> {
    const address = await this.#with.cluster().attach(networkId, wanted);
    this.#given.add(`${networkId} ${bare(address)}`);
    return address;
  }

  async giveBack(networkId: string, address: string): Promise<void> {
    const which = `${networkId} ${address}`;
    const wasGiven = this.#given.delete(which);
    const isTask = this.#tasks.delete(which) || this.#isKnownTask(networkId, address);
    // A network that is not attachable has only tasks, even if this run has not seen them start.
    const onlyTasks = !wasGiven && this.#with.said()?.attachable.some(({ id }) => id === networkId) === false;
    this.#expireReleased();
    if (isTask || onlyTasks) this.#released.set(which, this.#with.clock.now());
    if (isTask) return;
    this.#owed.add(which);
    await this.settle();
  }

  /** Gives back what containers had that ended while the agent was away. `addresses`: of those that are there, without prefix lengths. */
  async keepOnly(networkId: string, addresses: ReadonlySet<string>): Promise<void> {
    const network = this.#with.said()?.attachable.find(({ id }) => id === networkId);
    for (const { nodeId, address } of network?.containers ?? []) {
      const which = `${networkId} ${bare(address)}`;
      if (nodeId === this.#with.cluster().nodeId && !addresses.has(bare(address)) && !this.#given.has(which)) this.#owed.add(which);
    }
    await this.settle();
  }

  /** Gives back what is owed. Rejects when no server can be asked: then it is still owed. */
  async settle(): Promise<void> {
    for (const which of this.#owed) {
      const [networkId = "", address = ""] = which.split(" ");
      await this.#with.cluster().detach(networkId, address);
      this.#owed.delete(which);
    }
  }

  #expireReleased(): void {
    const now = this.#with.clock.now();
    for (const [key, releasedAt] of this.#released) if (now - releasedAt > RESTART_GRACE_MS) this.#released.delete(key);
  }

  /** What an earlier life of the agent has announced, the cluster knows. */
  #isKnownTask(networkId: string, address: string): boolean {
    const { network, members } = this.#with.said()?.networks.find((one) => one.network.id === networkId) ?? {};
    if (network?.containers?.some((container) => bare(container.address) === address)) return false;
    return (members?.[this.#with.cluster().nodeId] ?? []).some((task) => task.split(" ").includes(address));
  }
}

/** An address without its prefix length. */
function bare(address: string): string {
  return address.split("/")[0] ?? "";
}
