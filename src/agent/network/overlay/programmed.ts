import type { ProgrammedNetwork } from "../../../model/index.ts";
import { serviceAddresses } from "./device-plan.ts";
import type { Kernel } from "./kernel.ts";
import { bridgeOf, NAMESPACE, vxlanOf } from "./names.ts";
import { tasksBehind } from "./service-rules.ts";

/** Reads what the kernel has of a network. `balances`: it has rules for the addresses of services. */
export async function programmedNetwork(kernel: Kernel, vxlanId: number, { balances }: { readonly balances: boolean }): Promise<ProgrammedNetwork> {
  const [entries, links, tables] = await Promise.all([kernel.reach(), kernel.links(NAMESPACE), balances ? kernel.firewall.read() : {}]);
  const reach = entries.get(vxlanOf(vxlanId)) ?? [];
  const services = serviceAddresses(links.find(({ name }) => name === bridgeOf(vxlanId)));
  return {
    addresses: Object.fromEntries([...reach].map(([address, { node }]) => [address, node])),
    virtualIps: Object.fromEntries(services.map((address) => [address, tasksBehind(address, tables)])),
  };
}
