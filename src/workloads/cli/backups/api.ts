import { type Answer, type Query, sleepUnlessAborted } from "../../../api/client/index.ts";
import type { DockerCommandContext } from "../../../cli/docker/command.ts";
import {
  describeErrorResponse,
  type EngineApiClient,
  EngineResponseError,
} from "../../../cli/docker/engine-api.ts";
import { FlagError } from "../../../cli/flags.ts";
import type { VolumeBackupStatus } from "../../../model/workload/index.ts";

export const POLL_INTERVAL_MS = 300;
/** Consecutive failed polls after which the command gives up. An election takes a few. */
const MAX_FAILED_POLLS = 20;
const SLOW_NOTICE_DELAY_MS = 10_000;

/** Returns the result of `work`. Prints a notice if it is slow, since restic retries a wrong key. */
export async function withSlowNotice<T>(
  terminal: DockerCommandContext["terminal"],
  work: Promise<T>,
): Promise<T> {
  const done = new AbortController();
  void sleepUnlessAborted(SLOW_NOTICE_DELAY_MS, done.signal).then(() => {
    if (!done.signal.aborted)
      terminal.error(
        "Still working. If the repository's address or credentials are wrong, restic retries for a minute.",
      );
  });
  return work.finally(() => done.abort());
}

/** Calls a route of the agent's HTTP API, and returns its JSON. */
export async function callAgent<T>(
  { client, isAgentApi }: EngineApiClient,
  method: "GET" | "POST",
  path: string,
  query: Query = {},
  onHeaders?: (headers: Answer["headers"]) => void,
): Promise<T> {
  if (!isAgentApi) throw new FlagError("backups need the agent's HTTP API; omit --engine-api");
  const answer = await client.call(method, path, { query });
  if (answer.status !== 200)
    throw new EngineResponseError(answer.status, describeErrorResponse(answer));
  onHeaders?.(answer.headers);
  return JSON.parse(answer.body.toString() || "null");
}

/** Returns an ID as restic prints it. */
export function shortenBackupId(id: string): string {
  return id.slice(0, 8);
}

export function readStatuses(api: EngineApiClient, volume: string): Promise<VolumeBackupStatus[]> {
  return callAgent(api, "GET", "/v1/backup/volumes", { volume });
}

export async function findVolumes({
  api,
  args,
}: DockerCommandContext): Promise<VolumeBackupStatus[]> {
  if (args.includes("")) throw new FlagError("a volume's name cannot be empty");
  return (await Promise.all(args.map((name) => readStatuses(api, name)))).flat();
}

/** Reads a volume's status, and retries through an election. */
export async function pollStatus(
  api: EngineApiClient,
  volumeId: string,
): Promise<VolumeBackupStatus | undefined> {
  for (let failures = 0; ; await sleepUnlessAborted(POLL_INTERVAL_MS)) {
    try {
      return (await readStatuses(api, volumeId))[0];
    } catch (error) {
      const isTransient = error instanceof EngineResponseError && error.status >= 500;
      if (!isTransient || ++failures > MAX_FAILED_POLLS) throw error;
    }
  }
}
