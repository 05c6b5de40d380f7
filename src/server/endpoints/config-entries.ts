import { JsonSyntaxError, parseJson } from "../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import { isJsonObject } from "../../lib/util/json.ts";
import {
  buildConfigEntry,
  type ConfigEntryRows,
  getConfigEntryId,
  LOCAL_WRITE,
  type MethodRequest,
  SAFE_TO_REPEAT,
  type TableChange,
  validateConfigEntry,
  type WriteOrigin,
} from "../../model/index.ts";
import { propose, type ServerContext, unwrapWriteOutcome } from "../context.ts";

/** Creates or replaces an entry. Throws an error with code `bad-request` if it cannot be stored. */
export function applyConfigEntry(
  context: ServerContext,
  origin: WriteOrigin,
  { entry: { kind, name, fields: text }, cas }: MethodRequest<"ConfigEntry.Apply">,
): Promise<boolean> {
  const fields = parseFields(text);
  const rejection = validateConfigEntry(kind, name, fields);
  if (rejection !== undefined) throw new KvorumError("bad-request", rejection);
  return writeChange(context, origin, {
    table: "configEntries",
    seen: cas,
    put: buildConfigEntry(kind, name, fields),
  });
}

/**
 * Creates any entries from `config_entries.bootstrap` that do not exist yet. Existing entries are
 * not modified.
 */
export async function bootstrapConfigEntries(context: ServerContext): Promise<void> {
  for (const entry of context.settings.bootstrapConfigEntries ?? [])
    if (context.state.configEntries.find(entry.kind, entry.name).value.length === 0)
      await applyConfigEntry(context, SAFE_TO_REPEAT, { entry, cas: 0, options: LOCAL_WRITE });
}

export async function deleteConfigEntry(
  context: ServerContext,
  origin: WriteOrigin,
  { kind, name, cas }: MethodRequest<"ConfigEntry.Delete">,
): Promise<boolean> {
  if (context.state.configEntries.find(kind, name).value.length === 0) return cas === undefined;
  return writeChange(context, origin, {
    table: "configEntries",
    seen: cas,
    delete: getConfigEntryId(kind, name),
  });
}

/** Applies a change, and returns false if its expected index does not match. */
async function writeChange(
  context: ServerContext,
  origin: WriteOrigin,
  change: TableChange<ConfigEntryRows>,
): Promise<boolean> {
  const batch = { changes: [change], whole: true, at: context.platform.clock.wall() };
  const outcome = await propose(
    context,
    "config.write",
    batch,
    origin.withNote({ response: true }),
  );
  return unwrapWriteOutcome(outcome).conflicts.length === 0;
}

function parseFields(text: string): JsonObject {
  try {
    const fields = parseJson(text);
    if (isJsonObject(fields)) return fields;
  } catch (error) {
    if (!(error instanceof JsonSyntaxError)) throw error;
  }
  throw new KvorumError("bad-request", "The fields of a config entry must be a JSON object");
}
