import { getErrorMessage } from "../../../lib/util/errors.ts";

/**
 * A parsed document, or the keys of a folder as nested objects. The value of such a key is text,
 * or a `Buffer` if it is not UTF-8.
 */
export type SettingsDocument = Record<string, unknown>;

interface StandardIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

type StandardResult<T> =
  | { readonly value: T; readonly issues?: undefined }
  | { readonly issues: readonly StandardIssue[] };

/** The part of the Standard Schema interface that settings use. */
interface StandardSchema<T> {
  readonly "~standard": {
    readonly validate: (value: unknown) => StandardResult<T> | Promise<StandardResult<T>>;
  };
}

/** A Standard Schema such as zod's, or a function that returns the settings or throws. */
export type SettingsSchema<T> =
  | StandardSchema<T>
  // Some libraries' schemas are also functions, with another result.
  | (((document: SettingsDocument) => T | Promise<T>) & { readonly "~standard"?: undefined });

interface Issue {
  /** The names that lead to the invalid value. Empty for the whole document. */
  readonly path: readonly string[];
  readonly message: string;
}

type Validation<T> =
  | { readonly value: T }
  | { readonly issues: readonly Issue[]; readonly cause?: unknown };

export function isSettingsSchema(schema: unknown): boolean {
  return typeof schema === "function" || "~standard" in Object(schema);
}

/** Runs a schema. An error that it throws becomes an issue of the whole document. */
export async function runSchema<T>(
  schema: SettingsSchema<T>,
  document: SettingsDocument,
): Promise<Validation<T>> {
  try {
    if (schema["~standard"] === undefined) return { value: await schema(document) };
    const result = await schema["~standard"].validate(document);
    return result.issues ? { issues: result.issues.map(toIssue) } : { value: result.value };
  } catch (cause) {
    return { issues: [{ path: [], message: getErrorMessage(cause) }], cause };
  }
}

function toIssue({ message, path = [] }: StandardIssue): Issue {
  const names = Array.from(path, (part) => String(typeof part === "object" ? part.key : part));
  return { path: names, message };
}
