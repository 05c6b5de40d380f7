import { crashOnBug } from "../../../../lib/util/assert.ts";
import type { EngineRequest, EngineResponse } from "../../../../model/workload/index.ts";

const OBJECT_PATH = /^\/(secrets|configs|services|networks)\/[^/]+(\/update)?$/;

/**
 * Returns the name of the object that a write is about to change, for the audit log. The path may
 * have only an ID, so `send` looks the object up with the caller's permissions.
 */
export async function findAuditedName(
  request: EngineRequest,
  send: (request: EngineRequest) => Promise<EngineResponse>,
): Promise<string | undefined> {
  const { method, path, body } = request;
  if (method === "GET" || !OBJECT_PATH.test(path)) return undefined;
  if (method !== "DELETE") return getName(body);
  try {
    const found = await send({ ...request, method: "GET", query: "", acceptsBytes: false });
    return getName(found.body);
  } catch (error) {
    // The deletion reports the failure.
    crashOnBug(error);
    return undefined;
  }
}

function getName(value: unknown): string | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  if ("Name" in value && typeof value.Name === "string") return value.Name;
  return "Spec" in value ? getName(value.Spec) : undefined;
}
