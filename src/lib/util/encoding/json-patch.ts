import { applyPatch, type Operation, Pointer } from "rfc6902";
import { getErrorMessage } from "../errors.ts";

export type { Operation as PatchOperation };

/** Returns the value at a JSON pointer, or `undefined` if there is none. */
export function resolvePointer(root: object, pointer: string): unknown {
  return Pointer.fromJSON(pointer).get(root);
}

/** Applies one JSON patch operation in place. Returns why it failed, or `undefined`. */
export function tryPatchOperation(root: object, operation: Operation): string | undefined {
  if (operation.op === "move" && operation.path.startsWith(`${operation.from}/`))
    return "a value cannot be moved into itself";
  try {
    const [error] = applyPatch(root, [operation]);
    if (error?.name === "MissingError") return "the path does not exist";
    return error?.name === "TestError" ? "the value differs" : error?.message;
  } catch (error) {
    return getErrorMessage(error);
  }
}
