import { getErrorMessage, KvorumError } from "../../util/errors.ts";

/** A connection attempt failed. `cause` holds the system error. */
export class ConnectError extends KvorumError {
  override readonly name = "ConnectError";

  constructor(address: string, cause: unknown) {
    super("unavailable", `Cannot connect to ${address}: ${getErrorMessage(cause)}`, { cause });
  }
}
