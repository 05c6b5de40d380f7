import type { SecretSpec } from "../../model/index.ts";
import type { ConfigMap, Secret, StringMap } from "../../model/kubernetes/index.ts";
import { qualifyName, toObjectOwner } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";

/**
 * The type of the secrets in which Helm stores releases. These secrets are large, and pods never
 * read them.
 */
const HELM_RELEASE_TYPE = "helm.sh/release.v1";

/** Copies ConfigMaps and Secrets to the configs and secrets that nodes deliver to tasks. */
export function reconcileConfigMapsAndSecrets(pass: ReconcileContext): void {
  const toSpec = (object: ConfigMap | Secret, entries: StringMap): SecretSpec => ({
    Name: qualifyName(pass.namespace, object.metadata.name),
    Labels: {},
    Namespace: pass.namespace,
    Owner: toObjectOwner(object),
    Entries: entries,
  });
  const secrets = pass.list("Secret").filter(({ type }) => type !== HELM_RELEASE_TYPE);
  pass.syncRows(
    "secrets",
    secrets.map((secret) => toSpec(secret, secret.data ?? {})),
  );
  pass.syncRows(
    "configs",
    pass.list("ConfigMap").map((map) => toSpec(map, encodeEntries(map))),
  );
}

const entryCache = new WeakMap<ConfigMap, StringMap>();

function encodeEntries(map: ConfigMap): StringMap {
  const entries =
    entryCache.get(map) ??
    Object.fromEntries([
      ...Object.entries(map.data ?? {}).map(([key, text]) => [
        key,
        Buffer.from(text).toString("base64"),
      ]),
      ...Object.entries(map.binaryData ?? {}),
    ]);
  entryCache.set(map, entries);
  return entries;
}
