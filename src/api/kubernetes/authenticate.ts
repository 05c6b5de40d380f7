import { createHash, timingSafeEqual } from "node:crypto";
import type { IncomingMessage } from "node:http";
import { KvorumError } from "../../lib/util/errors.ts";
import { ANONYMOUS_SECRET } from "../../model/index.ts";
import { StatusError } from "../../model/kubernetes/schema/index.ts";
import { ResourceClient } from "./client.ts";
import type { KubernetesApiOptions } from "./interfaces.ts";

/**
 * Authenticates the request's bearer token and returns a client with that token's permissions.
 * Rejects with 401 if the token is missing or invalid.
 */
export async function authenticate(
  { backend, getAdminToken }: KubernetesApiOptions,
  { headers }: IncomingMessage,
): Promise<ResourceClient> {
  const bearer = /^Bearer +(\S+)$/i.exec(headers.authorization ?? "")?.[1];
  if (bearer === undefined || bearer === ANONYMOUS_SECRET) throw unauthorized();
  const adminToken = getAdminToken();
  const client = new ResourceClient(backend, adminToken === undefined ? bearer : "");
  const isValid =
    adminToken === undefined
      ? await hasKnownToken(client)
      : timingSafeEqual(digest(bearer), digest(adminToken));
  if (!isValid) throw unauthorized();
  // Reject impersonation. Ignoring the header would run the request with more permissions than the
  // caller intends.
  if (headers["impersonate-user"] !== undefined)
    throw new StatusError(403, "Forbidden", "Kvorum does not support impersonation");
  return client;
}

async function hasKnownToken(client: ResourceClient): Promise<boolean> {
  try {
    await client.isAllowed({ kind: "Namespace", namespace: "", name: "" }, "read");
    return true;
  } catch (error) {
    if (error instanceof KvorumError && error.code === "permission-denied") return false;
    throw error;
  }
}

function digest(text: string): Buffer {
  return createHash("sha256").update(text).digest();
}

function unauthorized(): StatusError {
  return new StatusError(401, "Unauthorized", "Unauthorized");
}
