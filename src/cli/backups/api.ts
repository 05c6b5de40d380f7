import { type Answer, getMissingPermission, type Query } from "../../api/client/index.ts";
import { type EngineApiClient, EngineResponseError } from "../docker/engine-api.ts";
import { FlagError } from "../flags.ts";

/** Calls a route of the agent's HTTP API, and returns its JSON. */
export async function callAgent<T>(
  { client, isAgentApi }: EngineApiClient,
  method: "GET" | "POST",
  path: string,
  query: Query = {},
): Promise<T> {
  if (!isAgentApi) throw new FlagError("backups need the agent's HTTP API; omit --engine-api");
  const answer = await client.call(method, path, { query });
  if (answer.status !== 200) throw toResponseError(answer);
  return JSON.parse(answer.body.toString() || "null");
}

export function toResponseError({ status, headers, body }: Answer): EngineResponseError {
  const missing = getMissingPermission(headers);
  const detail = missing === "" ? "" : ` (missing ${missing})`;
  return new EngineResponseError(status, body.toString().trim() + detail);
}

/** Returns an ID as restic prints it. */
export function shortenBackupId(id: string): string {
  return id.slice(0, 8);
}
