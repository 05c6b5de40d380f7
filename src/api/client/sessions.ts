import { isJsonObject, writeJson } from "../../lib/util/json.ts";
import { type CallOptions, type Client, createStatusError } from "./client.ts";
import { StatusError } from "./errors.ts";

export interface SessionRequest {
  readonly name: string;
  /** A Go duration. */
  readonly ttl: string;
  readonly behavior?: "release" | "delete";
  /** The node that owns the session. Defaults to the agent's node. */
  readonly node?: string;
  /** Health checks that the session depends on. If omitted, the servers use their defaults. */
  readonly checks?: readonly string[];
}

/** Creates a session and returns its ID. */
export async function createSession(
  client: Client,
  { name, ttl, behavior, node, checks }: SessionRequest,
  options: CallOptions = {},
): Promise<string> {
  const response = await client.json("PUT", "/v1/session/create", {
    ...options,
    body: writeJson({ Name: name, TTL: ttl, Behavior: behavior, Node: node, Checks: checks }),
  });
  const id = isJsonObject(response) ? response["ID"] : undefined;
  if (typeof id !== "string") throw new StatusError(200, "no session ID in the response");
  return id;
}

/** Renews a session's TTL. Returns false if the session no longer exists. */
export async function renewSession(
  client: Client,
  id: string,
  options: CallOptions = {},
): Promise<boolean> {
  const response = await client.call("PUT", `/v1/session/renew/${id}`, options);
  if (response.status === 404) return false;
  if (response.status !== 200) throw createStatusError(response);
  return true;
}

export async function destroySession(
  client: Client,
  id: string,
  options: CallOptions = {},
): Promise<void> {
  await client.ask("PUT", `/v1/session/destroy/${id}`, options);
}
