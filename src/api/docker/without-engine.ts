import { arch, cpus, hostname, release, totalmem } from "node:os";
import type { JsonObject } from "../../lib/util/json.ts";
import type { EngineResponse } from "../../model/index.ts";
import { version } from "../../model/index.ts";
import { answer, refusal } from "./answer.ts";
import { API_VERSION, MIN_API_VERSION } from "./limits.ts";
import type { ApiFacts } from "./node-engine.ts";

/** What is said of the API where no engine can be asked. */
export const OWN_FACTS: ApiFacts = { version: API_VERSION, minVersion: MIN_API_VERSION, server: `Kvorum/${version}`, os: "linux", experimental: false };

const ARCHITECTURES: Readonly<Record<string, string>> = { x64: "amd64", ia32: "386" };

/** `GET /version` of a node whose engine is away, or that has none. */
export function ownVersion(): JsonObject {
  const facts = {
    Version: version,
    ApiVersion: API_VERSION,
    MinAPIVersion: MIN_API_VERSION,
    GitCommit: "",
    GoVersion: "",
    Os: "linux",
    Arch: ARCHITECTURES[arch()] ?? arch(),
    KernelVersion: release(),
    BuildTime: "",
  };
  const { Version, ...Details } = facts;
  return { Platform: { Name: "Kvorum" }, Components: [{ Name: "Kvorum", Version, Details }], ...facts };
}

/** `GET /info` without its Swarm part. `warning` says why there is no more. */
export function ownInfo(warning: string): JsonObject {
  return {
    ID: "",
    Containers: 0,
    ContainersRunning: 0,
    ContainersPaused: 0,
    ContainersStopped: 0,
    Images: 0,
    Driver: "",
    DriverStatus: null,
    Plugins: { Volume: [], Network: [], Authorization: null, Log: [] },
    KernelVersion: release(),
    OperatingSystem: "Linux",
    OSType: "linux",
    Architecture: arch() === "x64" ? "x86_64" : arch(),
    NCPU: cpus().length,
    MemTotal: totalmem(),
    Name: hostname(),
    Labels: [],
    ServerVersion: version,
    DefaultRuntime: "",
    Warnings: [`WARNING: ${warning}`],
  };
}

const EMPTY: Readonly<Record<string, unknown>> = {
  "/containers/json": [],
  "/images/json": [],
  "/plugins": [],
  "/volumes": { Volumes: [], Warnings: null },
  "/system/df": { LayersSize: 0, Images: [], Containers: [], Volumes: [], BuildCache: [], BuilderSize: 0 },
};

/** What a node without an engine answers to requests for one: its lists are empty, and there is nothing to work with. */
export function withoutEngine(method: string, path: string): EngineResponse {
  const body = EMPTY[path];
  if (body !== undefined && (method === "GET" || method === "HEAD")) return answer(200, body);
  return refusal(503, 'This node has no container engine. Start its agent with "-engine=unix:///var/run/docker.sock" to give it one.');
}
