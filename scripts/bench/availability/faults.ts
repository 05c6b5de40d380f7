import { sleep } from "../../../test/support/until.ts";
import type { FaultTargets, Machine } from "./systems.ts";

export const FAULT_SECONDS = 20;

type Fault = (targets: FaultTargets, ms: number) => Promise<void>;

/** Each fault resolves when it is over. A crashed server stays down. */
export const FAULTS: Readonly<Record<string, Fault>> = {
  "Leader crashes": ({ leader }, ms) => crash(leader, ms),
  "Leader is unplugged": ({ leader }, ms) => losePackets(leader, 100, ms),
  "Leader runs 0.1 s per second": ({ leader }, ms) => starve(leader, ms),
  "Leader loses 20% of packets": ({ leader }, ms) => losePackets(leader, 20, ms),
  "Follower is unplugged": ({ follower }, ms) => losePackets(follower, 100, ms),
};

async function crash({ process }: Machine, ms: number): Promise<void> {
  await process.kill();
  await sleep(ms);
}

async function losePackets(machine: Machine, percent: number, ms: number): Promise<void> {
  machine.dropPackets(percent);
  await sleep(ms);
  machine.dropPackets(0);
}

async function starve({ process }: Machine, ms: number): Promise<void> {
  for (let second = 0; second < ms / 1000; second++) {
    process.signal("SIGSTOP");
    await sleep(900);
    process.signal("SIGCONT");
    await sleep(100);
  }
}
