import {
  type PatchOperation,
  resolvePointer,
  tryPatchOperation,
} from "../../../lib/util/encoding/json-patch.ts";
import { isRecord } from "../../../lib/util/objects.ts";
import { createBadRequestError, createRequestTooLargeError, StatusError } from "./errors.ts";
import { exceedsDepth, toObjectOrEmpty } from "./fields.ts";
import { JSON_CONTAINER_BYTES, MAX_BODY_BYTES, MAX_BODY_DEPTH } from "./limits.ts";

/** Applies a JSON merge patch (RFC 7386) without modifying its arguments. */
export function applyMergePatch(original: unknown, patch: unknown): unknown {
  if (!isRecord(patch)) return patch;
  const result = new Map(Object.entries(toObjectOrEmpty(original)));
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) result.delete(key);
    else result.set(key, applyMergePatch(result.get(key), value));
  }
  return Object.fromEntries(result);
}

/** Applies a JSON patch (RFC 6902) to a copy. Throws 422 if an operation fails. */
export function applyJsonPatch(original: unknown, patch: unknown): unknown {
  if (!Array.isArray(patch))
    throw createBadRequestError("a JSON patch must be a list of operations");
  // The library cannot replace the root value in place, so wrap the document in a parent object.
  const root = { document: structuredClone(original) };
  let copiedBytes = 0;
  for (const [at, raw] of patch.entries()) {
    const operation = relaxOperation(root, parseOperation(raw, at));
    if (operation === undefined) continue;
    // Limit the amount of copied data, because each `copy` operation could double the document's
    // size.
    if (operation.op === "copy") copiedBytes += measureCopy(root, operation.from);
    if (copiedBytes > MAX_BODY_BYTES)
      throw createRequestTooLargeError(`a patch may copy ${MAX_BODY_BYTES} bytes`);
    const failure = tryPatchOperation(root, operation);
    if (failure !== undefined) {
      const { op, path } = toObjectOrEmpty(raw);
      throw new StatusError(
        422,
        "Invalid",
        `JSON patch operation ${at} (${op} ${path}) failed: ${failure}`,
      );
    }
  }
  return root.document;
}

function parseOperation(raw: unknown, at: number): PatchOperation {
  const { op, path, from, value = null } = toObjectOrEmpty(raw);
  const hasOperand = (op !== "move" && op !== "copy") || isPointer(from);
  if (!isPointer(path) || !hasOperand)
    throw createBadRequestError(`JSON patch operation ${at} is malformed`);
  return { op, path: `/document${path}`, from: `/document${from ?? ""}`, value } as PatchOperation;
}

/**
 * Applies Kubernetes' deviations from RFC 6902, on which clients such as Vault rely: a missing key
 * can be replaced and equals null, and a negative index counts from the end of its list. Returns
 * `undefined` for a test that thereby succeeds.
 */
function relaxOperation(root: object, operation: PatchOperation): PatchOperation | undefined {
  const parentPath = operation.path.slice(0, operation.path.lastIndexOf("/"));
  const key = operation.path.slice(parentPath.length + 1);
  const parent: unknown = resolvePointer(root, parentPath);
  if (Array.isArray(parent) && /^-[1-9]\d*$/.test(key)) {
    const index = parent.length + Number(key) + (operation.op === "add" ? 1 : 0);
    if (index < 0) throw new StatusError(422, "Invalid", `JSON patch failed: no index ${key}`);
    return { ...operation, path: `${parentPath}/${index}` };
  }
  if (!isRecord(parent) || resolvePointer(root, operation.path) !== undefined) return operation;
  if (operation.op === "replace") return { ...operation, op: "add" };
  return operation.op === "test" && operation.value === null ? undefined : operation;
}

/**
 * The library silently skips path segments such as `__proto__`, so a patch that contains them would
 * modify the wrong location.
 */
function isPointer(text: unknown): boolean {
  if (typeof text !== "string" || /\/(__proto__|constructor|prototype)(\/|$)/.test(text))
    return false;
  return text === "" || text.startsWith("/");
}

function measureCopy(root: object, from: string): number {
  const source: unknown = resolvePointer(root, from);
  if (exceedsDepth(source, MAX_BODY_DEPTH)) return Number.POSITIVE_INFINITY;
  const json = JSON.stringify(source) ?? "";
  // An empty object takes far more memory than its two bytes.
  const containers = json.match(/\{\}|\[\]/g)?.length ?? 0;
  return json.length + containers * JSON_CONTAINER_BYTES;
}
