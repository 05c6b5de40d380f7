// Reads settings that are one JSON value, as `kv apply -document` stores them.
import { JsonSyntaxError, parseJsonFile } from "../../lib/util/encoding/json-parse.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { FileError } from "../../lib/util/file-error.ts";
import { isSetting } from "./flat-keys.ts";
import type { SettingsLayout } from "./layout.ts";
import {
  runSchema,
  type SettingsDocument,
  type SettingsSchema,
  type Validation,
} from "./schema.ts";

/** Describes the settings in one key. Throws `BadRequestError` for the name of a folder. */
export function createDocumentLayout(name: string): SettingsLayout {
  const key = name.replace(/^\/+/, "");
  if (key === "" || key.endsWith("/"))
    throw new BadRequestError(`A document is one key, such as "${key}settings", not a folder`);
  return {
    prefix: key,
    requiredKeys: [key],
    includes: (entry) => entry.key === key || (entry.key.startsWith(`${key}/`) && isSetting(entry)),
    async validate(values, schema) {
      const json = values.get(key);
      if (json !== undefined) return validateJson(json, schema);
      // The schema's defaults would silently replace settings that were applied as flat keys.
      if (values.size > 0) return rejectDocument("it is a folder. Use kv apply -document");
      const result = await runSchema(schema, {});
      if ("value" in result) return result;
      return { ...result, issues: [{ path: "", message: "no such key" }, ...result.issues] };
    },
    locate: (path) => (path === "" ? key : `${key} at ${path}`),
  };
}

async function validateJson<T>(json: Buffer, schema: SettingsSchema<T>): Promise<Validation<T>> {
  try {
    // Unlike `JSON.parse`, this parser neither rounds an integer nor quotes a secret in its errors.
    // It returns objects without a prototype, which `structuredClone` turns into plain objects.
    const document = structuredClone(parseJsonFile(decodeText(json, "the value")));
    return await runSchema(schema, document as SettingsDocument);
  } catch (error) {
    if (error instanceof FileError) return rejectDocument(error.message);
    if (error instanceof JsonSyntaxError) return rejectDocument(`not JSON: ${error.message}`);
    if (error instanceof RangeError) return rejectDocument("the value nests too deeply");
    throw error;
  }
}

function rejectDocument(message: string): Validation<never> {
  return { issues: [{ path: "", message }] };
}
