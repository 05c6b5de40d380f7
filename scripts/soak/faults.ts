import { until } from "../../test/support/until.ts";
import type { Patroni } from "./patroni.ts";
import type { Site } from "./site.ts";

/** Starts the fault with this number, and returns its description. The faults repeat in a cycle. */
export async function startFault(site: Site, patroni: Patroni, number: number): Promise<string> {
  const { network, agents, servers } = site;
  const leader = agents.indexOf(await site.findLeader());
  const followers = [...servers.keys()].filter((host) => host !== leader);
  switch (number % 5) {
    case 0:
      network.dropAtSwitch(leader, 100);
      return "the leader is unplugged";
    case 1: {
      const primary = await until("a primary", async () => (await patroni.listHosts("primary"))[0]);
      for (const server of servers.keys()) network.cut(agents.indexOf(primary), server);
      return "the host of Patroni's primary cannot reach the servers";
    }
    case 2:
      network.dropAtSwitch(leader, 20);
      return "the leader loses 20% of its packets";
    case 3:
      network.dropAtSwitch((leader + 1) % servers.length, 100);
      return "a follower is unplugged";
    default:
      for (const follower of followers) network.cutOneWay(follower, leader);
      return "the leader receives nothing from its followers";
  }
}

export function endFault({ network, servers }: Site): void {
  network.heal();
  for (const server of servers.keys()) network.dropAtSwitch(server, 0);
}
