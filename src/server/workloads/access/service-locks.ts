import { utf8ToByteString } from "../../../lib/util/byte-string.ts";
import type { ControlResult, ServiceDetails } from "../../../model/workload/index.ts";
import type { AuthorizationContext } from "../../access/authorization.ts";

/** Hides the locks of a service whose keys the token may not read. */
export function filterServiceLocks(
  { authorizer }: AuthorizationContext,
  result: ControlResult<ServiceDetails>,
): ControlResult<ServiceDetails> {
  if ("error" in result || result.value.Keys === undefined) return result;
  const { Keys } = result.value;
  const Locks = Keys.Locks.filter(({ Key }) =>
    authorizer.allows("key", utf8ToByteString(Key), "read"),
  );
  return { value: { ...result.value, Keys: { ...Keys, Locks } } };
}
