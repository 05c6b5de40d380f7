import { KvorumError } from "../../lib/util/errors.ts";
import type { RpcBackend } from "../backend.ts";
import type { IssuedMark } from "./ids.ts";

/** Asks a datacenter's leader for a mark. Returns `undefined` if its servers ignore write IDs. */
export async function fetchWriteMark(
  backend: Pick<RpcBackend, "call">,
  datacenter: string,
  onCancel?: (cancel: () => void) => void,
): Promise<IssuedMark | undefined> {
  try {
    return await backend.call("Status.WriteMark", { options: { datacenter, token: "" } }, onCancel);
  } catch (error) {
    // Servers of earlier releases do not know the method.
    if (error instanceof KvorumError && error.code === "not-found") return undefined;
    throw error;
  }
}
