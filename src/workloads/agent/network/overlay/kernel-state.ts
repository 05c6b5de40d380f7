import type { KernelNetworkState } from "../../../../model/workload/index.ts";
import { getBridgeVirtualIps } from "./device-plan.ts";
import type { KernelNetworkClient } from "./kernel.ts";
import { getBridgeName, getVxlanName, OVERLAY_NAMESPACE } from "./names.ts";
import { getBackendAddresses } from "./service-rules.ts";

/**
 * Reads a network's state from the kernel. If `balances` is true, also reads the iptables rules for
 * virtual IPs.
 */
export async function readKernelNetworkState(
  kernel: KernelNetworkClient,
  vxlanId: number,
  { balances }: { readonly balances: boolean },
): Promise<KernelNetworkState> {
  const [entries, links, tables] = await Promise.all([
    kernel.reach(),
    kernel.links(OVERLAY_NAMESPACE),
    balances ? kernel.firewall.read() : {},
  ]);
  const reach = entries.get(getVxlanName(vxlanId)) ?? [];
  const services = getBridgeVirtualIps(links.find(({ name }) => name === getBridgeName(vxlanId)));
  return {
    addresses: Object.fromEntries([...reach].map(([address, { node }]) => [address, node])),
    virtualIps: Object.fromEntries(
      services.map((address) => [address, getBackendAddresses(address, tables)]),
    ),
  };
}
