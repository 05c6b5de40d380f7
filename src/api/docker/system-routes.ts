import type { ApiWriteQueue, Logger, Platform } from "../../lib/platform/index.ts";
import type { KvorumError } from "../../lib/util/errors.ts";
import type { EngineResponse } from "../../model/workload/index.ts";
import type { EventLog } from "./events/log.ts";
import { getSystemInfo } from "./info.ts";
import type { SwarmNodeApi } from "./interfaces.ts";
import type { LocalDockerEngine } from "./node-engine.ts";
import { createEngineApiResponse } from "./response.ts";
import { getFallbackVersion } from "./without-engine.ts";

/** The dependencies of Engine API request handlers. */
export interface EngineApiContext {
  /** `undefined` if this node has no engine. */
  readonly engine: LocalDockerEngine | undefined;
  /** The permission error, if the request's token was denied access to the engine. */
  readonly hidden?: KvorumError;
  readonly port: SwarmNodeApi;
  /** Cluster events observed while this node is a manager. */
  readonly events: EventLog;
  readonly writes: ApiWriteQueue;
  readonly platform: Platform;
  readonly logger: Logger;
}

export interface SystemRequest {
  readonly version: string;
  readonly query: string;
}

/** Handlers for node-level endpoints, which combine data from the engine and the agent. */
export const SYSTEM_ROUTES: Readonly<
  Record<string, (context: EngineApiContext, requested: SystemRequest) => Promise<EngineResponse>>
> = {
  "GET /info": async ({ engine, hidden, port }, { version }) =>
    createEngineApiResponse(200, await getSystemInfo(hidden ?? engine, port, version)),
  "GET /version": async ({ engine }) =>
    createEngineApiResponse(
      200,
      (await engine?.version().catch(() => undefined)) ?? getFallbackVersion(),
    ),
};
