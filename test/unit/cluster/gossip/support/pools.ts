import {
  type GossipService,
  type GossipSettings,
  type GossipUserEvent,
  LAN_TIMING,
  type MemberEvent,
  startGossip,
} from "../../../../../src/cluster/gossip/index.ts";
import { createRealPlatform, type RealPlatform } from "../../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";

/** An in-process Kvorum gossip member that records its events and log. */
export interface TestGossipMember extends AsyncDisposable {
  readonly gossip: GossipService;
  readonly platform: RealPlatform;
  /** The member changes in order, each formatted as `change name`. */
  readonly changes: string[];
  readonly events: GossipUserEvent[];
  readonly log: string[];
  /** Returns a counter's current value. */
  getCounter(name: string): Promise<number>;
}

export async function startTestMember(
  settings: Partial<GossipSettings> & Pick<GossipSettings, "name" | "bind">,
): Promise<TestGossipMember> {
  const scope = new Scope();
  const log: string[] = [];
  const platform = createRealPlatform(scope, {
    log: { level: "debug", write: (text) => void log.push(text) },
  });
  const gossip = scope.use(
    await startGossip(
      {
        tags: new Map([["role", "node"]]),
        timing: LAN_TIMING,
        label: "lan",
        leavePropagateMs: 100,
        ...settings,
      },
      platform,
    ),
  );
  const changes: string[] = [];
  const events: GossipUserEvent[] = [];
  gossip.onMember(
    ({ change, member }: MemberEvent) => void changes.push(`${change} ${member.name}`),
  );
  gossip.onEvent((event) => void events.push(event));
  return {
    gossip,
    platform,
    changes,
    events,
    log,
    async getCounter(name) {
      const { text } = await platform.metricsView.prometheus();
      const line = text
        .split("\n")
        .find((each) => each.startsWith(`consul_${name.replaceAll(".", "_")} `));
      return Number(line?.split(" ")[1] ?? Number.NaN);
    },
    [Symbol.asyncDispose]: () => scope[Symbol.asyncDispose](),
  };
}

/** Returns a member's status as seen by `own`. */
export function getMemberStatus(own: TestGossipMember, name: string): string | undefined {
  return own.gossip.member(name)?.status;
}
