import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import { buildConfigEntry, validateConfigEntry } from "../../model/index.ts";
import { type RecordConverter, readIndexes } from "./target.ts";

/** Fields that contain user-defined keys. */
const USER_DEFINED_FIELDS = new Set(["Config", "Meta", "Arguments"]);

/**
 * Converts a config entry. Skips an entry that restricts access, because Kvorum would not enforce
 * the restriction.
 */
export const convertConfigEntry: RecordConverter = (record, target) => {
  const kind = record.text("Kind");
  const name = record.text("Name") || kind;
  const { Kind, Name, CreateIndex, ModifyIndex, Hash, ...all } = record.toJson();
  const fields = omitZeroValues(all);
  const rejection = validateConfigEntry(kind, name, fields);
  if (rejection !== undefined) return target.skip(`(${rejection})`);
  target.rows.addObject("configEntries", {
    ...buildConfigEntry(kind, name, fields),
    ...readIndexes(record),
    createdAt: 0,
    updatedAt: 0,
  });
};

/** Removes zero-valued fields. Consul's snapshots include them, but its API responses do not. */
function omitZeroValues(fields: JsonObject): JsonObject {
  const visit = (value: JsonValue): JsonValue => {
    if (isJsonArray(value)) return value.map(visit);
    // Fractions, such as the weights of a splitter, are 32-bit floats with 7 significant digits.
    if (typeof value === "number" && !Number.isInteger(value)) return Number(value.toPrecision(7));
    return isJsonObject(value) ? omitZeroValues(value) : value;
  };
  return Object.fromEntries(
    Object.entries(fields).flatMap(([name, value]) =>
      value ? [[name, USER_DEFINED_FIELDS.has(name) ? value : visit(value)]] : [],
    ),
  );
}
