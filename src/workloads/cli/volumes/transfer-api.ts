import type { IncomingMessage } from "node:http";
import { json } from "node:stream/consumers";
import type { CallOptions } from "../../../api/client/index.ts";
import type { DockerCommandContext } from "../../../cli/docker/command.ts";
import { EngineResponseError, readErrorResponse } from "../../../cli/docker/engine-api.ts";
import { realClock, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import type { TransferStatus } from "../../../model/workload/index.ts";

export type TransferCall = Pick<DockerCommandContext, "api" | "terminal">;

const POLL_INTERVAL_MS = 200;
/** How long polling continues while the agent or the leader is unavailable. */
const OUTAGE_TIMEOUT_MS = 60_000;

/** Sends a request to `/v1/volume/VERB/NAME`. Rejects unless the status is 200. */
export async function openVolumeRequest(
  { api }: TransferCall,
  [method, verb, name]: readonly [method: string, verb: string, name: string],
  options: CallOptions = {},
): Promise<IncomingMessage> {
  if (!api.isAgentApi)
    throw new BadRequestError(
      "volumes need the agent's HTTP API; use --http-addr, not --engine-api",
    );
  const path = `/v1/volume/${verb}/${encodeURIComponent(name)}`;
  const response = await api.client.open(method, path, options);
  if (response.statusCode === 200) return response;
  throw await readErrorResponse(response);
}

export async function readJson<T>(response: Promise<IncomingMessage>): Promise<T> {
  return (await json(await response)) as T;
}

/** Waits a moment, and returns the state of a volume's transfer. Outlasts a short outage. */
export async function pollTransfer(call: TransferCall, volume: string): Promise<TransferStatus> {
  const deadline = realClock.now() + OUTAGE_TIMEOUT_MS;
  for (;;) {
    await sleepUnlessAborted(realClock, POLL_INTERVAL_MS);
    try {
      return await readJson(openVolumeRequest(call, ["GET", "transfer", volume]));
    } catch (error) {
      const isOutage =
        error instanceof EngineResponseError ? error.status >= 500 : error instanceof KvorumError;
      if (!isOutage || realClock.now() > deadline) throw error;
    }
  }
}

export function printWarnings({ terminal }: TransferCall, warnings: readonly string[]): void {
  for (const warning of warnings) terminal.error(`Warning: ${warning}`);
}
