import { BadRequestError } from "../../../lib/util/errors.ts";

/** Source location of a value, for error messages. */
export interface ComposeLocation {
  readonly file: string;
  /** One-based line number. */
  readonly line: number;
  /** Key path of the value, such as `services.web.ports`. */
  readonly path: string;
}

/**
 * A value in a Compose file. Scalars stay strings, because the key determines the type of a value
 * such as `22:22` or `yes`.
 */
export type ComposeValue = { readonly at: ComposeLocation } & (
  | { readonly kind: "map"; readonly entries: ReadonlyMap<string, ComposeValue> }
  | { readonly kind: "list"; readonly items: readonly ComposeValue[] }
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "empty" }
);

/** Creates an error whose message includes the file, line and key path. */
export function createComposeError(
  { file, line, path }: ComposeLocation,
  message: string,
): BadRequestError {
  return new BadRequestError(`${file}:${line}: ${path === "" ? "" : `${path}: `}${message}`);
}
