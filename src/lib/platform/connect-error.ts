import { KvorumError, messageOf } from "../util/errors.ts";

/** No connection came about; `cause` says why, as the system has it. */
export class ConnectError extends KvorumError {
  override readonly name = "ConnectError";

  constructor(address: string, cause: unknown) {
    super("unavailable", `Cannot connect to ${address}: ${messageOf(cause)}`, { cause });
  }
}
