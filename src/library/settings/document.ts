// Reads settings that are one JSON value, as `kv apply -document` stores them.
import { isSetting } from "../../api/client/index.ts";
import { JsonSyntaxError, parseJsonFile } from "../../lib/util/encoding/json-parse.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { FileError } from "../../lib/util/file-error.ts";
import type { SettingsLayout } from "./layout.ts";
import {
  rejectSettings,
  runSchema,
  type SettingsDocument,
  type SettingsSchema,
  type Validation,
} from "./schema.ts";

const IS_FOLDER = 'it is a folder. Pass "document: false" to read its keys as text';

/** Describes the settings in one key. Throws `BadRequestError` for the name of a folder. */
export function createDocumentLayout(name: string): SettingsLayout {
  const key = name.replace(/^\/+/, "");
  if (key === "" || key.endsWith("/"))
    throw new BadRequestError(
      `A document is one key, such as "${key}settings". Pass "document: false" to read a folder`,
    );
  return {
    prefix: key,
    requiredKeys: [key],
    includes: (entry) => entry.key === key || (entry.key.startsWith(`${key}/`) && isSetting(entry)),
    async validate(values, schema) {
      const json = values.get(key);
      const other = [...values.keys()].find((name) => name !== key);
      if (json === undefined)
        return rejectSettings(other === undefined ? "no such key" : IS_FOLDER);
      if (other === undefined) return validateJson(json, schema);
      return rejectSettings(
        `it is both a document and a folder, with keys such as "${other}". Delete one of the two`,
      );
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
    if (error instanceof FileError) return rejectSettings(error.message);
    if (error instanceof JsonSyntaxError) return rejectSettings(`not JSON: ${error.message}`);
    if (error instanceof RangeError) return rejectSettings("the value nests too deeply");
    throw error;
  }
}
