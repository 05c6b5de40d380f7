import { BadRequestError } from "../lib/util/errors.ts";
import type { FlagSet, FlagSpec } from "./flags.ts";

/** The flag of list commands that have no templates. */
export const JSON_FORMAT_FLAG: FlagSpec = {
  name: "format",
  kind: "string",
  help: "Output format: table (default) or json.",
};

/** The same flag for the commands whose default output is not a table. */
export const PRETTY_FORMAT_FLAG: FlagSpec = {
  ...JSON_FORMAT_FLAG,
  help: "Output format: pretty (default) or json.",
};

/** JSON, and the names that Docker's, Consul's and Kvorum's commands have for their default. */
const FORMATS = ["json", "table", "pretty", "text"];

/** Reports whether the flags ask for JSON. Throws if they name an unknown format. */
export function wantsJson(flags: FlagSet): boolean {
  const format = flags.bool("json") ? "json" : flags.string("format") || "table";
  if (!FORMATS.includes(format)) throw new BadRequestError("--format must be table or json");
  return format === "json";
}

/** Returns an error message if `PRETTY_FORMAT_FLAG` names an unknown format. */
export function describeUnknownFormat(flags: FlagSet): string | undefined {
  const isKnown = FORMATS.includes(flags.string("format") || "pretty");
  return isKnown ? undefined : "The option -format must be pretty or json";
}
