import { readFileSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { join } from "node:path";
import { compileFunction } from "node:vm";
import { createLevelModule } from "../disk/level/database.ts";
import { MountTable } from "../disk/mounts.ts";
import { SimRandom } from "../engine/random.ts";
import { Scheduler } from "../engine/scheduler.ts";
import type * as WorldModule from "../world/index.ts";
import type { Sandbox } from "../world/world.ts";
import { createBuiltins } from "./builtins.ts";
import { bundleWorld, listSections, ROOT } from "./bundle.ts";
import { createCrypto } from "./crypto.ts";
import { restrictBuiltin, StrongRef } from "./restrictions.ts";
import { SocketNetwork } from "./socket-network.ts";
import { createTimeGlobals } from "./time.ts";

export const BUNDLE_NAME = "/world-bundle.js";

/** Modules keep references to killed agents, which take about a gigabyte by then. */
const MAX_EVENTS_PER_COPY = 1_500_000;

export type WorldModules = typeof WorldModule;

interface SandboxOptions {
  readonly seed: number;
  readonly onLine?: ((line: string) => void) | undefined;
  /** Takes over the modules of the last successful run, which V8 has already optimized. */
  readonly reusesModules?: boolean;
}

interface Surroundings extends Pick<Sandbox, "scheduler" | "sockets" | "mounts"> {
  readonly random: SimRandom;
}

/** One evaluation of the bundle. Its simulated modules serve the run in `current`. */
interface ModuleCopy {
  readonly modules: WorldModules;
  readonly current: Surroundings;
  /** The number of events in the runs that it has served. */
  events: number;
}

const requirePackage = createRequire(import.meta.url);
let bundling: Promise<string> | undefined;
let idleCopy: ModuleCopy | undefined;
let evaluate: ReturnType<typeof compileFunction> | undefined;

/** Returns the bundle's code, which is built once per process. */
export function getBundle(): Promise<string> {
  bundling ??= bundleWorld();
  return bundling;
}

/**
 * Runs `use` with a fresh copy of all modules, for which Node's timers, sockets, files, threads and
 * random numbers are simulated.
 */
export async function runInSandbox<T>(
  { seed, onLine, reusesModules = false }: SandboxOptions,
  use: (modules: WorldModules, sandbox: Sandbox) => Promise<T>,
): Promise<T> {
  const code = await getBundle();
  const scheduler = new Scheduler(onLine);
  using sockets = new SocketNetwork(scheduler);
  const mounts = new MountTable();
  const surroundings = { scheduler, sockets, mounts, random: new SimRandom(seed, "crypto") };
  const copy = (reusesModules && idleCopy) || loadCopy(code, surroundings);
  if (copy === idleCopy) idleCopy = undefined;
  Object.assign(copy.current, surroundings);
  const onUncaught = (error: unknown): void => scheduler.failWith("uncaught error", error);
  process.on("uncaughtException", onUncaught);
  try {
    const result = await use(copy.modules, { scheduler, sockets, mounts, readFixture });
    // The queues that modules share finish their work without a delay.
    await scheduler.run(0);
    copy.events += scheduler.events;
    if (reusesModules && copy.events < MAX_EVENTS_PER_COPY) idleCopy = copy;
    return result;
  } catch (error) {
    if (error instanceof Error) error.message = nameSourceFiles(error.message, code);
    throw error;
  } finally {
    process.off("uncaughtException", onUncaught);
  }
}

/** Returns whether the next run with `reusesModules` would get modules that have run before. */
export function hasUsedModules(): boolean {
  return idleCopy !== undefined;
}

function loadCopy(code: string, current: Surroundings): ModuleCopy {
  const time = createTimeGlobals(current);
  const crypto = createCrypto({ bytes: (count) => current.random.bytes(count) });
  const mounts = { resolve: (path: string) => current.mounts.resolve(path) };
  const level = createLevelModule(mounts);
  const builtins = createBuiltins({
    mounts,
    time,
    crypto,
    sockets: {
      connect: (endpoint) => current.sockets.connect(endpoint),
      adopt: (server) => current.sockets.adopt(server),
    },
  });
  const module = { exports: {} };
  const onLeak = (name: string): never => {
    const error = new Error(`${name} is not simulated. Use lib/platform, or extend the sandbox`);
    // The caller may catch the error.
    current.scheduler.failWith("determinism", error);
    throw error;
  };
  const require = (name: string): unknown => {
    if (name === "koffi") throw new Error("The simulation makes no system calls");
    if (name === "level") return level;
    if (!isBuiltin(name)) return requirePackage(name);
    const moduleName = name.replace(/^node:/, "");
    return restrictBuiltin(moduleName, builtins[moduleName], onLeak);
  };
  const webGlobals = { crypto: crypto.webcrypto };
  const globals = {
    ...time,
    ...webGlobals,
    self: webGlobals,
    module,
    require,
    WeakRef: StrongRef,
    drawRandomFraction: () => current.random.between(0, 1),
    setInterval: () => onLeak("setInterval"),
    fetch: () => onLeak("fetch"),
  };
  evaluate ??= compileFunction(code, Object.keys(globals), { filename: BUNDLE_NAME });
  evaluate(...Object.values(globals));
  return { modules: module.exports as WorldModules, current, events: 0 };
}

function readFixture(path: string): Buffer {
  return readFileSync(join(ROOT, "test/fixtures", path));
}

/** Replaces the bundle's positions in a stack trace with the source file and the line of code. */
function nameSourceFiles(text: string, code: string): string {
  if (!text.includes(BUNDLE_NAME)) return text;
  const sections = listSections(code);
  const lineStarts = Array.from(code.matchAll(/^/gm), ({ index }) => index);
  return text.replaceAll(new RegExp(`${BUNDLE_NAME}:(\\d+):\\d+`, "g"), (_, line: string) => {
    const start = lineStarts[Number(line) - 1] ?? 0;
    const path = sections.findLast(({ offset }) => offset <= start)?.path ?? BUNDLE_NAME;
    return `${path}: ${code.slice(start, lineStarts[Number(line)]).trim().slice(0, 70)}`;
  });
}
