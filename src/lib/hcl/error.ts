import { KvorumError } from "../util/errors.ts";

/** An HCL syntax error. As in Consul, the message starts with the line and column. */
export class HclError extends KvorumError {
  override readonly name = "HclError";
  constructor(at: { readonly line: number; readonly column: number }, what: string) {
    super("config", `At ${at.line}:${at.column}: ${what}`);
  }
}
