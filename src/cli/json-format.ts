import { BadRequestError } from "../lib/util/errors.ts";
import type { FlagSet, FlagSpec } from "./flags.ts";

/** The flag of list commands that have no templates. */
export const JSON_FORMAT_FLAG: FlagSpec = {
  name: "format",
  kind: "string",
  help: "Output format: table (default) or json.",
};

/** Reports whether `JSON_FORMAT_FLAG` asks for JSON. Throws if it names an unknown format. */
export function wantsJson(flags: FlagSet): boolean {
  const format = flags.string("format", "table");
  // Consul's commands call their default format "pretty".
  if (!["table", "pretty", "json"].includes(format))
    throw new BadRequestError("--format must be table or json");
  return format === "json";
}
