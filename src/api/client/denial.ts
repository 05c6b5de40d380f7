// A list that ACLs hide entirely looks empty. These functions tell it from a truly empty list.
import { JsonSyntaxError } from "../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asString } from "../../lib/util/json.ts";
import type { CallOptions, Client } from "./client.ts";
import { isTransient, StatusError } from "./errors.ts";

export type ListSubject = { readonly prefix: string } | { readonly service: string };

/**
 * Returns the permission that the token lacks if ACLs hide a whole prefix or service. Returns "" if
 * they do not, or if the agent is Consul. Pass the options of the empty read.
 */
export async function findMissingPermission(
  client: Client,
  subject: ListSubject,
  { query = {}, ...limits }: CallOptions,
): Promise<string> {
  const name = "prefix" in subject ? { prefix: subject.prefix.replace(/^\//, "") } : subject;
  const options = { ...limits, query: { ...name, dc: query["dc"], stale: query["stale"] } };
  try {
    const response = await client.json("GET", "/v1/changes/access", options);
    return asString(asJsonObject(response)["MissingPermission"]);
  } catch (error) {
    // A proxy may serve a page for a route that it does not forward.
    if (isRefusal(error) || error instanceof JsonSyntaxError) return "";
    throw error;
  }
}

export function createDenialError(detail: string): KvorumError {
  const message = `Permission denied: ACLs hide all results. Missing permission: ${detail}`;
  return new KvorumError("permission-denied", message, { detail });
}

/** Reports whether an error stands for a result that ACLs hid, and not for a refused request. */
export function isHiddenResult(error: unknown): boolean {
  if (error instanceof StatusError) return false;
  return error instanceof KvorumError && error.code === "permission-denied";
}

/** Reports whether a retry would fail too. Status 501 (Not Implemented) is no outage. */
export function isRefusal(error: unknown): boolean {
  return error instanceof StatusError && (error.status === 501 || !isTransient(error));
}
