import type { RpcBackend } from "../backend.ts";
import type { IssuedMark } from "./ids.ts";

/** Asks a datacenter's leader for a mark. */
export async function fetchWriteMark(
  backend: Pick<RpcBackend, "call">,
  datacenter: string,
  onCancel?: (cancel: () => void) => void,
): Promise<IssuedMark> {
  return backend.call("Status.WriteMark", { options: { datacenter, token: "" } }, onCancel);
}
