import type { SimRandom } from "../engine/random.ts";
import type { SimAgent } from "../world/agent.ts";
import type { AgentWorld } from "../world/world.ts";

/** Long enough for gossip and autopilot to give up on a machine. */
const FAULT_MS = 25_000;
const MAX_RISE_MS = 10_000;
const RISE_STEP_MS = 100;

/** Injects a fault into one machine, and resolves once it is repaired. */
export type MachineFault = (
  world: AgentWorld,
  victim: SimAgent,
  random: SimRandom,
) => Promise<void>;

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

type SeveritySetter = (world: AgentWorld, victim: SimAgent, severity: number) => void;

/** Raises a fault to its peak over `riseMs`, as a queue fills, and holds it there. */
export function ramp(set: SeveritySetter, peak: number, riseMs: number): MachineFault {
  return async (world, victim) => {
    world.scheduler.trace(`fault of ${victim.name}: ${peak} after ${riseMs} ms`);
    for (let elapsedMs = RISE_STEP_MS; elapsedMs <= FAULT_MS; elapsedMs += RISE_STEP_MS) {
      set(world, victim, peak * Math.min(1, elapsedMs / riseMs));
      await world.scheduler.sleep(RISE_STEP_MS);
    }
    set(world, victim, 0);
  };
}

/** Lets the seed draw the peak and the rise time of a fault. */
function drawRamp(set: SeveritySetter, minPeak: number, maxPeak: number): MachineFault {
  return (world, victim, random) => {
    const peak = minPeak * (maxPeak / minPeak) ** random.between(0, 1);
    const riseMs = random.chance(0.3) ? 0 : random.between(0, MAX_RISE_MS);
    return ramp(set, peak, riseMs)(world, victim, random);
  };
}

export const setPacketDelay: SeveritySetter = ({ internet }, { host }, delayMs) =>
  internet.links.impairments.set(host, { lossRate: 0, delayMs });

const setPacketLoss: SeveritySetter = ({ internet }, { host }, lossRate) =>
  internet.links.impairments.set(host, { lossRate, delayMs: 0 });

export const setSyncDelay: SeveritySetter = (_world, { disk }, delayMs) => {
  disk.slowMs = delayMs;
};

/** Fails the writes to a server's log, which stops that server. */
export const failDisk: MachineFault = async ({ scheduler }, victim) => {
  victim.disk.full = true;
  await scheduler.sleep(FAULT_MS);
  victim.disk.full = false;
  victim.start();
};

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
  "loses packets": drawRamp(setPacketLoss, 0.05, 0.3),
  "delays packets": drawRamp(setPacketDelay, 200, 5_000),
  "is starved of CPU time": (world, victim, random) =>
    pauseRepeatedly(random.between(500, 950), 1_000)(world, victim, random),
  "syncs slowly": drawRamp(setSyncDelay, 200, 5_000),
};

export const cutFromLeader: MachineFault = (world, victim) => {
  const leaders = world.servers.filter((server) => server === world.leader());
  return holdCuts(world, [world.partition([victim], leaders)]);
};
