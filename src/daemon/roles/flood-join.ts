import { type Gossip, parseServerTags, wanName } from "../../cluster/gossip/index.ts";
import { type Clock, formatAddress } from "../../lib/platform/index.ts";
import { FLOOD_JOIN_INTERVAL_MS } from "./limits.ts";

interface FloodJoinOptions {
  readonly lan: Gossip;
  readonly wan: Gossip;
  readonly datacenter: string;
  readonly clock: Clock;
}

/**
 * Joins the LAN pool's servers to the WAN pool, so that one `join -wan` covers all of them.
 * Equivalent to Consul's flood join.
 */
export function floodJoin({ lan, wan, datacenter, clock }: FloodJoinOptions): Disposable {
  let timer: Disposable | undefined;
  let stopped = false;
  let busy = false;
  const joinMissing = (): void => {
    timer?.[Symbol.dispose]();
    if (stopped) return;
    timer = clock.after(FLOOD_JOIN_INTERVAL_MS, joinMissing);
    const missing = findMissingServers(lan, wan, datacenter);
    if (busy || missing.length === 0) return;
    busy = true;
    wan
      .join(missing)
      .finally(() => {
        busy = false;
      })
      .catch(() => undefined); // join never rejects
  };
  const watch = lan.onMember(({ change, member }) => {
    if ((change === "join" || change === "update") && parseServerTags(member) !== undefined)
      joinMissing();
  });
  joinMissing();
  return {
    [Symbol.dispose]: () => {
      stopped = true;
      watch[Symbol.dispose]();
      timer?.[Symbol.dispose]();
    },
  };
}

function findMissingServers(lan: Gossip, wan: Gossip, datacenter: string): readonly string[] {
  return lan.members().flatMap((member) => {
    const server = parseServerTags(member);
    if (
      server?.wanJoinPort === undefined ||
      member.status !== "alive" ||
      server.datacenter !== datacenter ||
      member.name === lan.name
    )
      return [];
    const name = wanName(member.name, datacenter);
    return wan.member(name)?.status === "alive"
      ? []
      : [`${name}/${formatAddress(member.ip, server.wanJoinPort)}`];
  });
}
