import { deepEqual } from "../../../../../lib/util/deep-equal.ts";
import { getNestedField, getOwnEntry } from "../../../../../lib/util/objects.ts";
import {
  type ConfigMap,
  type NfsVolumeSource,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type PersistentVolumeClaimSpec,
  parseQuantity,
  type Secret,
  type StringMap,
} from "../../../../../model/kubernetes/index.ts";
import { omitFields } from "../../../../../model/kubernetes/schema/index.ts";
import { MAX_DATA_BYTES } from "../limits.ts";
import type { FieldErrorCollector } from "./checker.ts";
import { validateAbsolutePath, validateConfigMapKey } from "./names.ts";

const REQUIRED_SECRET_KEYS: Readonly<Record<string, readonly string[]>> = {
  "kubernetes.io/dockercfg": [".dockercfg"],
  "kubernetes.io/dockerconfigjson": [".dockerconfigjson"],
  "kubernetes.io/ssh-auth": ["ssh-privatekey"],
  "kubernetes.io/tls": ["tls.crt", "tls.key"],
};
const ACCESS_MODES = ["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"];

export function validateConfigMap(
  configMap: ConfigMap,
  before: ConfigMap | undefined,
  check: FieldErrorCollector,
): void {
  const { data, binaryData } = configMap;
  const bytes =
    validateEntries(data, "utf8", check.at("data")) +
    validateEntries(binaryData, "base64", check.at("binaryData"));
  if (bytes > MAX_DATA_BYTES) check.at("data").tooLong(MAX_DATA_BYTES);
  for (const key of Object.keys(binaryData ?? {}))
    if (getOwnEntry(data, key) !== undefined)
      check.at("data").item(key).invalid(key, "duplicate of key present in binaryData");
  validateImmutableData(configMap, before, check);
}

export function validateSecret(
  secret: Secret,
  before: Secret | undefined,
  check: FieldErrorCollector,
): void {
  const field = check.at("data");
  if (validateEntries(secret.data, "base64", field) > MAX_DATA_BYTES) field.tooLong(MAX_DATA_BYTES);
  for (const key of getOwnEntry(REQUIRED_SECRET_KEYS, secret.type) ?? [])
    if (getOwnEntry(secret.data, key) === undefined) field.item(key).required();
  if (before !== undefined) check.at("type").immutable(secret.type, before.type);
  validateImmutableData(secret, before, check);
}

export function validateClaim(
  { spec }: PersistentVolumeClaim,
  before: PersistentVolumeClaim | undefined,
  check: FieldErrorCollector,
): void {
  validateClaimSpec(spec, check.at("spec"));
  if (before === undefined) return;
  const unset = (["volumeName", "storageClassName"] as const).filter(
    (name) => before.spec[name] === undefined,
  );
  const getFixed = (of: object): object => omitFields(of, "resources", ...unset);
  if (!deepEqual(getFixed(spec), getFixed(before.spec)))
    check.at("spec").forbidden("spec is immutable after creation except resources.requests");
  if (getRequestedBytes(spec) < getRequestedBytes(before.spec))
    check
      .at("spec.resources.requests.storage")
      .forbidden("field can not be less than previous value");
}

export function validateClaimSpec(
  spec: PersistentVolumeClaimSpec,
  check: FieldErrorCollector,
): void {
  if (spec.accessModes === undefined)
    check.at("accessModes").required("at least 1 access mode is required");
  check.each("accessModes", spec.accessModes, (mode, item) => item.oneOf(mode, ACCESS_MODES));
  check
    .at("resources")
    .item("storage")
    .requiredText(getOwnEntry(spec.resources?.requests, "storage"), () =>
      getRequestedBytes(spec) > 0 ? undefined : "must be greater than zero",
    );
}

export function validatePersistentVolume(
  { spec }: PersistentVolume,
  before: PersistentVolume | undefined,
  check: FieldErrorCollector,
): void {
  if (before === undefined) return validateNfs(spec.nfs, check.at("spec.nfs"));
  for (const name of ["hostPath", "local", "nfs", "volumeMode"] as const)
    check.at(`spec.${name}`).immutable(spec[name], before.spec[name]);
}

export function validateNfs(nfs: NfsVolumeSource | undefined, check: FieldErrorCollector): void {
  if (nfs === undefined) return;
  // The server becomes part of a list of mount options.
  check
    .at("server")
    .requiredText(nfs.server, (server) =>
      /^[\w.:-]+$/.test(server) ? undefined : "must be a host name or an IP address",
    );
  check.at("path").requiredText(nfs.path, validateAbsolutePath);
}

function getRequestedBytes({ resources }: PersistentVolumeClaimSpec): number {
  return parseQuantity(getOwnEntry(resources?.requests, "storage") ?? "0") ?? 0;
}

/** Checks the keys, and returns the total size of the values in bytes. */
function validateEntries(
  entries: StringMap | undefined,
  encoding: "utf8" | "base64",
  check: FieldErrorCollector,
): number {
  let bytes = 0;
  for (const key of Object.keys(entries ?? {})) {
    check.item(key).matches(key, validateConfigMapKey);
    bytes += Buffer.byteLength(entries?.[key] ?? "", encoding);
  }
  return bytes;
}

function validateImmutableData(
  object: ConfigMap | Secret,
  before: ConfigMap | Secret | undefined,
  check: FieldErrorCollector,
): void {
  if (before?.immutable !== true) return;
  for (const name of ["immutable", "data", "binaryData"])
    if (!deepEqual(getNestedField(object, name), getNestedField(before, name)))
      check.at(name).forbidden("field is immutable when `immutable` is set");
}
