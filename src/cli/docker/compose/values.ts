import { BadRequestError } from "../../../lib/util/errors.ts";

/** Where a value stands, for whoever has to mend it. */
export interface Place {
  readonly file: string;
  /** From 1. */
  readonly line: number;
  /** Keys that lead to it, such as `services.web.ports`. */
  readonly path: string;
}

/** A value of a compose file. What is written is kept as text: what it means depends on its key, not on the looks of it, as in `22:22` or `yes`. */
export type Value = { readonly at: Place } & (
  | { readonly kind: "map"; readonly entries: ReadonlyMap<string, Value> }
  | { readonly kind: "list"; readonly items: readonly Value[] }
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "empty" }
);

/** What is wrong, with file, line and key. */
export function composeFault({ file, line, path }: Place, message: string): BadRequestError {
  return new BadRequestError(`${file}:${line}: ${path === "" ? "" : `${path}: `}${message}`);
}
