// Runs a secured cluster under steady load, network faults and rotations of its credentials.
// See scripts/soak/README.md.
import { spawnSync } from "node:child_process";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { parseDurationMs } from "../src/lib/util/duration.ts";
import { getErrorMessage } from "../src/lib/util/errors.ts";
import { findMissingNetworkRequirement } from "../test/support/network.ts";
import { PROGRAM } from "../test/support/programs.ts";
import { MINIO } from "../test/support/s3-server.ts";
import { MEMORY_TESTS, type MemoryTest, runMemorySoak } from "./soak/memory/run.ts";
import { POSTGRES_BIN } from "./soak/patroni.ts";
import { runSoak, type SoakOptions } from "./soak/run.ts";

const USAGE =
  "Usage: npm run soak -- [--memory churn|lookups] [--program PATH] [--duration 1h] [--fault-interval 5m] [--rate 5]";
const INSIDE = "KVORUM_SOAK_IN_NAMESPACE";
const PREPARE = 'mount -t tmpfs tmpfs /run && ip link set lo up && exec tini -- "$@"';

interface Options extends SoakOptions {
  readonly memoryTest: MemoryTest | undefined;
}

function parseOptions(): Options {
  const { values } = parseArgs({
    options: {
      memory: { type: "string" },
      program: { type: "string", default: PROGRAM },
      duration: { type: "string", default: "1h" },
      "fault-interval": { type: "string", default: "5m" },
      rate: { type: "string", default: "5" },
    },
  });
  const durationMs = parseDurationMs(values.duration);
  const faultIntervalMs = parseDurationMs(values["fault-interval"]);
  const rate = Number(values.rate);
  if (![durationMs, faultIntervalMs, rate].every((value) => value > 0))
    throw new Error("The duration, the fault interval and the rate must be positive");
  const memoryTest = MEMORY_TESTS.get(values.memory ?? "");
  if (values.memory !== undefined && memoryTest === undefined)
    throw new Error(`There is no memory test "${values.memory}"`);
  const program = resolve(values.program);
  return { program, durationMs, faultIntervalMs, rate, memoryTest };
}

function checkRequirements({ program, memoryTest }: Options): void {
  const siteTools = memoryTest ? [] : [MINIO, "patroni", `${POSTGRES_BIN}/initdb`, "nft"];
  const tools = [program, ...siteTools, "tini"];
  const missing =
    findMissingNetworkRequirement() ??
    tools.find((tool) => spawnSync("sh", ["-c", 'command -v "$0"', tool]).status !== 0);
  if (missing !== undefined)
    throw new Error(`The soak test needs ${missing}; see scripts/soak/README.md`);
}

/** Runs this command again without a route out. All its processes end when this one does. */
function runInNamespaces(): number {
  // The handlers of the test helpers could not run while this process waits.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.removeAllListeners(signal);
  const unshare = ["unshare", "--net", "--ipc", "--pid", "--mount-proc", "--kill-child=KILL"];
  const command = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const args = ["--pdeathsig=KILL", ...unshare, "sh", "-c", PREPARE, "sh", ...command];
  // The user's own tokens, addresses and AWS credentials must not reach the cluster.
  const { PATH, HOME, TMPDIR, PEERS, XDG_CACHE_HOME } = process.env;
  const env = { PATH, HOME, TMPDIR, PEERS, XDG_CACHE_HOME, [INSIDE]: "1" };
  return spawnSync("setpriv", args, { env, stdio: ["ignore", "inherit", "inherit"] }).status ?? 1;
}

if (process.env[INSIDE] !== undefined) {
  const options = parseOptions();
  const { memoryTest } = options;
  const run = memoryTest ? runMemorySoak(memoryTest, options) : runSoak(options);
  process.exit((await run) ? 0 : 1);
}
try {
  checkRequirements(parseOptions());
} catch (error) {
  console.error(`${getErrorMessage(error)}\n${USAGE}`);
  process.exit(2);
}
process.exit(runInNamespaces());
