import type { SimAgent } from "../world/agent.ts";
import type { AgentWorld } from "../world/world.ts";

/** Long enough for gossip and autopilot to give up on a machine. */
const FAULT_MS = 25_000;

/** Injects a fault into one machine, and resolves once it is repaired. */
export type MachineFault = (world: AgentWorld, victim: SimAgent) => Promise<void>;

async function holdCuts(world: AgentWorld, cuts: readonly Disposable[]): Promise<void> {
  await world.scheduler.sleep(FAULT_MS);
  for (const cut of cuts) cut[Symbol.dispose]();
}

function cutOneWay(direction: "incoming" | "outgoing"): MachineFault {
  return (world, victim) => {
    const { links } = world.internet;
    const others = world.agents.filter((agent) => agent !== victim);
    const cuts = others.map(({ host }) =>
      direction === "incoming" ? links.cut(host, victim.host) : links.cut(victim.host, host),
    );
    return holdCuts(world, cuts);
  };
}

function takeDown(stop: (victim: SimAgent) => void): MachineFault {
  return async ({ scheduler }, victim) => {
    stop(victim);
    await scheduler.sleep(FAULT_MS);
    victim.start();
  };
}

function impair(lossRate: number, delayMs: number): MachineFault {
  return async ({ internet, scheduler }, { host }) => {
    internet.links.impairments.set(host, { lossRate, delayMs });
    await scheduler.sleep(FAULT_MS);
    internet.links.impairments.delete(host);
  };
}

function pauseRepeatedly(pausedMs: number, periodMs: number): MachineFault {
  return async (world, victim) => {
    for (let elapsedMs = 0; elapsedMs < FAULT_MS; elapsedMs += periodMs) {
      world.pause(victim, pausedMs);
      await world.scheduler.sleep(periodMs);
    }
  };
}

export const MACHINE_FAULTS: Readonly<Record<string, MachineFault>> = {
  stops: takeDown((victim) => victim.stop(false)),
  crashes: takeDown((victim) => victim.crash(false)),
  "loses power": takeDown((victim) => victim.crash(true)),
  "is unplugged": (world, victim) => holdCuts(world, [world.partition([victim], world.agents)]),
  freezes: pauseRepeatedly(FAULT_MS, FAULT_MS),
  "cannot receive": cutOneWay("incoming"),
  "cannot send": cutOneWay("outgoing"),
  "loses 20% of packets": impair(0.2, 0),
  "delays packets by 0.3 s": impair(0, 300),
  "runs 0.1 s per second": pauseRepeatedly(900, 1_000),
  "takes 0.8 s to sync": async ({ scheduler }, { disk }) => {
    disk.slowMs = 800;
    await scheduler.sleep(FAULT_MS);
    disk.slowMs = 0;
  },
};

export const cutFromLeader: MachineFault = (world, victim) => {
  const leaders = world.servers.filter((server) => server === world.leader());
  return holdCuts(world, [world.partition([victim], leaders)]);
};
