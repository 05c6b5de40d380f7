import { arch, cpus, hostname, release, totalmem } from "node:os";
import type { JsonObject } from "../../../lib/util/json.ts";
import { KVORUM_VERSION } from "../../../model/index.ts";
import type { EngineResponse } from "../../../model/workload/index.ts";
import { API_VERSION, MIN_API_VERSION } from "./limits.ts";
import type { ApiServerInfo } from "./node-engine.ts";
import { createEngineApiError, createEngineApiResponse } from "./response.ts";

/** The server details to report when no engine is available. */
export const FALLBACK_SERVER_INFO: ApiServerInfo = {
  version: API_VERSION,
  minVersion: MIN_API_VERSION,
  server: `Kvorum/${KVORUM_VERSION}`,
  os: "linux",
  experimental: false,
};

const ARCHITECTURES: Readonly<Record<string, string>> = { x64: "amd64", ia32: "386" };

/** Builds the `GET /version` response for a node without a reachable engine. */
export function getFallbackVersion(): JsonObject {
  const info = {
    Version: KVORUM_VERSION,
    ApiVersion: API_VERSION,
    MinAPIVersion: MIN_API_VERSION,
    GitCommit: "",
    GoVersion: "",
    Os: "linux",
    Arch: ARCHITECTURES[arch()] ?? arch(),
    KernelVersion: release(),
    BuildTime: "",
  };
  const { Version, ...Details } = info;
  return {
    Platform: { Name: "Kvorum" },
    Components: [{ Name: "Kvorum", Version, Details }],
    ...info,
  };
}

/**
 * Builds the `GET /info` response, except for `Swarm`, without an engine. `warning` explains why
 * engine data is missing.
 */
export function getFallbackInfo(warning: string): JsonObject {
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
    ServerVersion: KVORUM_VERSION,
    DefaultRuntime: "",
    Warnings: [`WARNING: ${warning}`],
  };
}

const EMPTY: Readonly<Record<string, unknown>> = {
  "/containers/json": [],
  "/images/json": [],
  "/plugins": [],
  "/volumes": { Volumes: [], Warnings: null },
  "/system/df": {
    LayersSize: 0,
    Images: [],
    Containers: [],
    Volumes: [],
    BuildCache: [],
    BuilderSize: 0,
  },
};

/**
 * Responds to an engine request on a node without an engine: lists are empty, and other requests
 * fail with 503.
 */
export function respondWithoutEngine(method: string, path: string): EngineResponse {
  const body = EMPTY[path];
  if (body !== undefined && (method === "GET" || method === "HEAD"))
    return createEngineApiResponse(200, body);
  return createEngineApiError(
    503,
    'This node has no container engine. Start its agent with "-engine=unix:///var/run/docker.sock" to give it one.',
  );
}
