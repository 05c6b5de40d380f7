import { mapField } from "../../lib/util/map-field.ts";
import {
  createUpgradeRequiredError,
  listFieldVersions,
  type MethodName,
} from "../../model/index.ts";

const REQUIRED_FIELDS = Object.entries(listFieldVersions("rpcFields"))
  .filter(([, [, policy]]) => policy === "reject")
  .map(([path, [since]]) => {
    const [root, property = ""] = path.split("/");
    return { root, property, segments: property.split("."), since };
  });

/**
 * Throws an error with code `unavailable` if a request sets a field that a peer of `logVersion`
 * would drop, and that must not be ignored.
 */
export function checkRequestFields(
  method: MethodName,
  request: unknown,
  logVersion: number,
  fields = REQUIRED_FIELDS,
): void {
  for (const { root, property, segments, since } of fields) {
    if (since <= logVersion || (root !== method && root !== "*")) continue;
    mapField(request, segments, (value) => {
      const isEmpty =
        value === undefined || value === "" || (Array.isArray(value) && value.length === 0);
      if (!isEmpty) throw createUpgradeRequiredError(`"${property}"`);
      return value;
    });
  }
}
