import type { RuntimeConfig } from "../../../daemon/config/index.ts";
import type { Platform } from "../../../lib/platform/index.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { OverlayNetworkManager } from "../../agent/network/overlay/index.ts";
import { SelfCheck } from "../../agent/network/signals/index.ts";
import { CONTAINER_DNS_ADDRESS } from "./container-dns.ts";
import { DnsProbe } from "./dns-probe.ts";

/** Checks the agent's DNS port and the containers' name server, while the node is on an overlay. */
export function startDnsCheck(
  scope: Scope,
  { dns: { domain, listen } }: RuntimeConfig,
  { clock, jobs, network }: Pick<Platform, "clock" | "jobs" | "network">,
  overlay: OverlayNetworkManager,
): SelfCheck {
  const servers = [
    {
      name: "the name server of the containers",
      network: overlay.network,
      address: CONTAINER_DNS_ADDRESS,
    },
    ...listen.map((address) => ({ name: address, network, address })),
  ].map(({ name, ...server }) => ({ name, probe: new DnsProbe({ ...server, clock, domain }) }));
  const findSilentServer = async (): Promise<string | undefined> => {
    for (const { name, probe } of overlay.hasContainers ? servers : [])
      if (!(await probe.isAnswered())) return `no response from ${name}`;
    return undefined;
  };
  const check = new SelfCheck({ clock, jobs }, "DNS check");
  scope.spawn("DNS check", async (signal) => {
    await check.run(findSilentServer, signal);
    await Promise.all(servers.map(({ probe }) => probe[Symbol.asyncDispose]()));
  });
  return check;
}
