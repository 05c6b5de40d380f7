// An operator who runs `kvorum recover`, and the damage that calls for it.
import {
  askAgent,
  type Outcome,
  type RecoveryRequest,
  type Reporter,
} from "../../../../src/daemon/recovery/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type { World, WorldAgent } from "../interfaces.ts";

export interface RecoverResult {
  readonly outcome: Outcome | "failed";
  readonly output: string;
}

export type RecoverCommand = (request: RecoveryRequest, reporter: Reporter) => Promise<Outcome>;

/** Runs the command on a server. By default, its agent must be running. */
export async function runRecover(
  world: World,
  agent: WorldAgent,
  flags: Partial<RecoveryRequest> = {},
  command: RecoverCommand = (...args) =>
    askAgent(world.createOperatorPlatform([agent]), agent.disk.dataDir, ...args),
): Promise<RecoverResult> {
  world.allowNewEpochs();
  const lines: unknown[] = [];
  const request = { from: [], keep: "", isConfirmed: false, isForced: false, ...flags };
  const outcome = await command(request, {
    print: (...items) => lines.push(...items.flat()),
    onProgress: async () => {},
  }).catch((error: unknown) => {
    if (!(error instanceof KvorumError)) throw error;
    lines.push(error.message);
    return "failed" as const;
  });
  const output = lines.join("\n");
  world.scheduler.trace(`recover on ${agent.name}: ${outcome}\n${output}`);
  return { outcome, output };
}

/** Runs the command, and repeats it with `-yes` if its output says so. */
export async function followAdvice(
  world: World,
  agent: WorldAgent,
  flags: Partial<RecoveryRequest> = {},
): Promise<RecoverResult> {
  const plan = await runRecover(world, agent, flags);
  return plan.output.includes("with -yes")
    ? runRecover(world, agent, { ...flags, isConfirmed: true })
    : plan;
}

/** Damages the largest file of a stopped server's log, at a fraction of its size. */
export function damageLog(
  { disk }: WorldAgent,
  fraction: number,
  damage: "flipBit" | "breakBlock" = "flipBit",
): void {
  const files = disk
    .listFiles(`${disk.dataDir}/raft/log`)
    .filter((path) => /\.(log|ldb)$/.test(path));
  const getSize = (path: string): number => disk.tree.getFile(path).size;
  const [largest = ""] = files.sort((a, b) => getSize(b) - getSize(a));
  disk[damage](largest, Math.floor(getSize(largest) * fraction));
}
