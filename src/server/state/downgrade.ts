import { KvorumError, UPGRADE_REQUIRED_DETAIL } from "../../lib/util/errors.ts";
import { FIELD_VERSIONS, type FieldVersion } from "./field-versions.ts";

type Fields = Readonly<Record<string, unknown>>;

/**
 * Returns the error for a write that is rejected because a server in the cluster is too old to
 * apply it.
 */
export function createUpgradeRequiredError(feature: string): KvorumError {
  return new KvorumError(
    "unavailable",
    `Cannot use ${feature}: a server of this cluster runs an older version of Kvorum or has not reported its version. ` +
      "Upgrade or remove that server, then try again",
    { detail: UPGRADE_REQUIRED_DETAIL },
  );
}

const VERSIONED_ROOTS: ReadonlySet<string> = new Set(
  Object.keys(FIELD_VERSIONS).map((path) => path.slice(0, path.indexOf("/"))),
);

/**
 * Reports whether a command's body has fields that were added in a later log version than the
 * command itself.
 */
export function hasVersionedFields(type: string): boolean {
  // Plain writes must not wait for a new leader to learn the version. An agent asks for the version
  // before it sends a lifetime.
  return type !== "kv.write" && VERSIONED_ROOTS.has(type);
}

/**
 * Converts a command's body so that servers at log version `version` can apply it. Each newer field
 * is handled according to its `VersionSkewPolicy`. Does not modify `body`. Throws an error with
 * code `unavailable` if a field with policy `reject` is set.
 */
export function downgradeCommandBody(
  type: string,
  body: unknown,
  version: number,
  fields: Readonly<Record<string, FieldVersion>> = FIELD_VERSIONS,
): unknown {
  let result = body;
  for (const [path, [since, policy]] of Object.entries(fields)) {
    if (since <= version || policy === "keep") continue;
    const [root = "", property = "", only] = path.split(/[/=]/);
    const replace = (value: unknown): unknown => {
      if (only !== undefined && value !== only) return value;
      if (policy === "reject") throw createUpgradeRequiredError(`"${path}"`);
      return undefined;
    };
    const segments = property.split(".");
    if (root === type) result = mapField(result, segments, replace);
    else if (type === "swarm.report" && root === "tasks" && segments[0] === "status")
      result = mapField(result, ["reports", ...segments], replace);
    else if (type === "swarm.write" || type === "acl.write") {
      const batch = result as { readonly changes: readonly Fields[] };
      const changes = batch.changes.map((change) =>
        change["table"] === root ? mapField(change, ["put", ...segments], replace) : change,
      );
      result = { ...batch, changes };
    }
  }
  return result;
}

/**
 * Returns `value` with `replace` applied at `path`, copying only the objects that change. A result
 * of `undefined` removes the field.
 */
function mapField(
  value: unknown,
  path: readonly string[],
  replace: (value: unknown) => unknown,
): unknown {
  if (value === undefined || value === null) return value;
  const [name, ...rest] = path;
  if (name === undefined) return replace(value);
  if (Array.isArray(value)) {
    const items = value.map((item: unknown) => mapField(item, path, replace));
    return items.every((item, at) => item === value[at]) ? value : items;
  }
  if (typeof value !== "object") return value;
  let result = value as Fields;
  for (const key of name === "*" ? Object.keys(value) : [name]) {
    const mapped = mapField(result[key], rest, replace);
    if (mapped === result[key]) continue;
    const { [key]: _removed, ...others } = result;
    result = mapped === undefined ? others : { ...result, [key]: mapped };
  }
  return result;
}
