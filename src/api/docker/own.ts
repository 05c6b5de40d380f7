import type { Logger, Platform } from "../../lib/platform/index.ts";
import type { KvorumError } from "../../lib/util/errors.ts";
import type { EngineResponse } from "../../model/index.ts";
import { answer } from "./answer.ts";
import type { EventLog } from "./events/log.ts";
import { info } from "./info.ts";
import type { NodeEngine } from "./node-engine.ts";
import type { SwarmPort } from "./ports.ts";
import { ownVersion } from "./without-engine.ts";

/** What requests are answered with. */
export interface EngineApiContext {
  /** `undefined`: this node has none. */
  readonly engine: NodeEngine | undefined;
  /** Why a request is answered as if there were no engine; missing: it is not. */
  readonly hidden?: KvorumError;
  readonly port: SwarmPort;
  /** What has happened in the cluster as far as this node is a manager. */
  readonly events: EventLog;
  readonly platform: Platform;
  readonly logger: Logger;
}

export interface Asked {
  readonly version: string;
  readonly query: string;
}

/** What is about this node as a whole: its engine knows one half, the agent the other. */
export const OWN: Readonly<Record<string, (context: EngineApiContext, asked: Asked) => Promise<EngineResponse>>> = {
  "GET /info": async ({ engine, hidden, port }, { version }) => answer(200, await info(hidden ?? engine, port, version)),
  "GET /version": async ({ engine }) => answer(200, (await engine?.version().catch(() => undefined)) ?? ownVersion()),
};
