import { KvorumError } from "../../lib/util/errors.ts";
import type { Authorizer } from "./authorizer.ts";

/**
 * Runs a synchronous ACL check. If it throws an error with code `permission-denied`, adds the
 * missing permission to the error's `detail`. The message is unchanged because clients compare it
 * with Consul's.
 */
export function withDenialDetail(authorizer: Authorizer, check: () => void): void {
  try {
    check();
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "permission-denied") throw error;
    throw new KvorumError(error.code, error.message, {
      cause: error,
      detail: authorizer.lastDenial,
    });
  }
}
