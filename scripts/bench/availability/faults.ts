import { sleep } from "../../../test/support/until.ts";
import type { FaultTargets, Machine } from "./systems.ts";

export const FAULT_SECONDS = 20;

/** Each fault resolves when it is over. A crashed server stays down. */
export const FAULTS: Readonly<Record<string, (targets: FaultTargets) => Promise<void>>> = {
  "Leader crashes": ({ leader }) => crash(leader),
  "Leader is unplugged": ({ leader }) => losePackets(leader, 100),
  "Leader runs 0.1 s per second": ({ leader }) => starve(leader),
  "Leader loses 20% of packets": ({ leader }) => losePackets(leader, 20),
  "Follower is unplugged": ({ follower }) => losePackets(follower, 100),
};

async function crash({ process }: Machine): Promise<void> {
  await process.kill();
  await sleep(FAULT_SECONDS * 1000);
}

async function losePackets(machine: Machine, percent: number): Promise<void> {
  machine.dropPackets(percent);
  await sleep(FAULT_SECONDS * 1000);
  machine.dropPackets(0);
}

async function starve({ process }: Machine): Promise<void> {
  for (let second = 0; second < FAULT_SECONDS; second++) {
    process.signal("SIGSTOP");
    await sleep(900);
    process.signal("SIGCONT");
    await sleep(100);
  }
}
