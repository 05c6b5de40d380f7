import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freeLoopback } from "../../../test/support/addresses.ts";
import { RunningProgram } from "../../../test/support/processes.ts";
import { until } from "../../../test/support/until.ts";
import { type Certificates, getKeyPair } from "./certificates.ts";
import { sendLoad, type Target } from "./workloads.ts";

const RELAY = fileURLToPath(new URL("./relay.mjs", import.meta.url));
/** Each process connects to earlier ones, which it names by the last number of their address. */
const PROCESSES = [
  { role: "follower", next: [] },
  { role: "follower", next: [] },
  { role: "leader", next: [1, 2] },
  { role: "client", next: [3] },
];

/** Starts the bare relay, which shows the least that a single get or put can cost in Node.js. */
export async function startFloor(certificates: Certificates): Promise<Target> {
  const { directory } = certificates;
  const { cert, key } = getKeyPair(certificates, "server");
  const loopback = await freeLoopback();
  const programs: RunningProgram[] = [];
  for (const [at, { role, next }] of PROCESSES.entries()) {
    const logFile = join(directory, `relay-${at}.log`);
    const links = next.map((host) => `${loopback}.${host}`);
    const args = [RELAY, role, `${loopback}.${at + 1}`, cert, key, `${logFile}.records`, ...links];
    programs.push(new RunningProgram({ command: process.execPath, args, logFile }));
    await until("the relay listens", () => readFileSync(logFile, "utf8").includes("listening"));
  }
  return {
    load: (workload, seconds) => sendLoad({ host: `${loopback}.4`, directory }, workload, seconds),
    cpuTimeMs: () => programs.reduce((sum, program) => sum + program.cpuTimeMs(), 0),
    async [Symbol.asyncDispose]() {
      await Promise.all(programs.map((program) => program.kill()));
    },
  };
}
