import type { Clock, JobSupervisor, Logger } from "../../../../lib/platform/index.ts";
import type { RoutingTableUpdate } from "../../../../model/workload/index.ts";
import {
  type IptablesTables,
  planIptablesChanges,
  type ReconcilePassOptions,
  Reconciler,
} from "../host/index.ts";
import type { OverlayDeviceManager } from "./devices.ts";
import type { KernelNetworkClient } from "./kernel.ts";
import {
  adoptExistingServiceRules,
  buildServiceRules,
  buildServiceVirtualIps,
  getBackendAddresses,
  isServiceChain,
  type LocalOverlayNetwork,
  type ServiceVirtualIp,
} from "./service-rules.ts";

export interface VirtualIpBalancerOptions {
  readonly kernel: KernelNetworkClient;
  readonly devices: OverlayDeviceManager;
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
  /** Offset at which this node starts its round robin. */
  readonly startOffset: number;
  /** Returns the networks that have containers on this node. */
  networks(): readonly LocalOverlayNetwork[];
}

/**
 * Load-balances each service's virtual IP across the service's tasks, using iptables rules in the
 * overlay namespace. The rules stay in place when the agent stops, and are adopted when it
 * restarts.
 */
export class IptablesVirtualIpBalancer implements AsyncDisposable {
  readonly #options: VirtualIpBalancerOptions;
  /** Virtual IPs by service ID. */
  readonly #addresses = new Map<string, readonly ServiceVirtualIp[]>();
  readonly #reconciler: Reconciler;
  #nodeId = "";
  /** The chains as last written; `undefined` before the first write and after a failed one. */
  #written: IptablesTables | undefined;
  /**
   * Whether a cluster update has arrived. Until then, the rules from the previous run are left
   * unchanged.
   */
  #updated = false;

  constructor(options: VirtualIpBalancerOptions) {
    this.#options = options;
    this.#reconciler = new Reconciler({
      ...options,
      subject: "the rules for virtual addresses",
      reconcile: (pass) => this.#reconcile(pass),
    });
  }

  /** Whether connections to virtual addresses reach their tasks. */
  get work(): boolean {
    return this.#updated && this.path === "kernel";
  }

  /** `none` if the kernel rejects the rules. Service names then resolve to task addresses. */
  get path(): "kernel" | "none" {
    return this.#reconciler.failure === undefined ? "kernel" : "none";
  }

  /** Applies service changes. Resolves once removed tasks no longer receive new connections. */
  update(
    { whole, services, removed }: Omit<RoutingTableUpdate, "seen">,
    nodeId: string,
  ): Promise<void> {
    this.#nodeId = nodeId;
    this.#updated = true;
    if (whole) this.#addresses.clear();
    for (const id of removed) this.#addresses.delete(id);
    for (const service of services)
      this.#addresses.set(service.id, buildServiceVirtualIps(service, this.#options.startOffset));
    return this.renew();
  }

  /**
   * Writes the iptables rules for this node's current networks. The first call also tests for
   * kernel support.
   */
  renew(): Promise<void> {
    return this.#reconciler.request();
  }

  /** Stops reconciling and leaves the iptables rules in place. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#reconciler[Symbol.asyncDispose]();
  }

  async #reconcile({ verify }: ReconcilePassOptions): Promise<boolean> {
    const { kernel, devices } = this.#options;
    const networks = new Map(this.#options.networks().map((network) => [network.id, network]));
    const addresses = this.#updated ? [...this.#addresses.values()].flat() : undefined;
    const build = (before: IptablesTables) =>
      addresses === undefined
        ? adoptExistingServiceRules(before)
        : buildServiceRules(addresses, { networks, nodeId: this.#nodeId, before });

    const written = this.#written;
    const isCurrent =
      written !== undefined &&
      planIptablesChanges(written, { ...build(written), hooks: [] }, isServiceChain).length === 0;
    let repaired = false;
    // Skip verification on a node without containers, because the rules have no effect there.
    if (!isCurrent || (verify && networks.size > 0)) {
      this.#written = undefined;
      const actual = await kernel.firewall.read();
      const desired = build(written ?? actual);
      repaired = (await kernel.firewall.apply(desired, actual)) && isCurrent;
      // Enable IP forwarding only after the rule that isolates the networks is in place.
      if (verify) await kernel.enableBalancing();
      this.#written = desired.chains;
      // A container that ends unannounced gets connections until its exit has been reported.
      const removed = (addresses ?? []).flatMap(({ address }) => {
        const current = new Set(getBackendAddresses(address, desired.chains));
        return getBackendAddresses(address, actual).filter((one) => !current.has(one));
      });
      if (removed.length > 0) await kernel.forgetUnansweredConnections(new Set(removed));
    }
    if (addresses === undefined) return repaired;
    for (const { id, vxlanId } of networks.values()) {
      const own = addresses
        .filter(({ networkId }) => networkId === id)
        .map(({ address }) => address);
      await devices.setServices(vxlanId, new Set(own));
    }
    return repaired;
  }
}
