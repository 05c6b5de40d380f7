import { KvorumError } from "../../lib/util/errors.ts";
import type { Authorizer } from "./authorizer.ts";

/** Runs a check in one turn. If it throws `permission-denied`, the error says in its detail which permission was missing: the text is Consul's, and clients compare it. */
export function withRefusal(may: Authorizer, check: () => void): void {
  try {
    check();
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "permission-denied") throw error;
    throw new KvorumError(error.code, error.message, { cause: error, detail: may.lastRefusal });
  }
}
