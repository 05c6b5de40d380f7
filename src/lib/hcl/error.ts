import { KvorumError } from "../util/errors.ts";

/** A text that is no HCL; the message begins with line and column, as Consul's does. */
export class HclError extends KvorumError {
  override readonly name = "HclError";
  constructor(at: { readonly line: number; readonly column: number }, what: string) {
    super("config", `At ${at.line}:${at.column}: ${what}`);
  }
}
