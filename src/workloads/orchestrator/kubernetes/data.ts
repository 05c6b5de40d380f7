import type { ConfigMap, Secret, StringMap } from "../../../model/kubernetes/index.ts";
import { BINARY_KEYS_LABEL, type SecretSpec } from "../../../model/workload/index.ts";
import { qualifyName, toObjectOwner } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { syncTokenSecret } from "./service-accounts.ts";

/**
 * The type of the secrets in which Helm stores releases. These secrets are large, and pods never
 * read them.
 */
const HELM_RELEASE_TYPE = "helm.sh/release.v1";

/** Copies a ConfigMap to the config that nodes deliver to tasks. */
export function reconcileConfigMap(pass: ReconcileContext): void {
  const map = pass.get("ConfigMap", pass.name);
  pass.syncRow("configs", map && buildSpec(pass, map, encodeEntries(map)));
}

/** Copies a Secret to the secret that nodes deliver to tasks. */
export function reconcileSecret(pass: ReconcileContext): void {
  const stored = pass.get("Secret", pass.name);
  if (stored !== undefined) syncTokenSecret(pass, stored);
  const secret = pass.get("Secret", pass.name);
  const isCopied = secret !== undefined && secret.type !== HELM_RELEASE_TYPE;
  pass.syncRow("secrets", isCopied ? buildSpec(pass, secret, secret.data ?? {}) : undefined);
}

function buildSpec(
  { namespace }: ReconcileContext,
  object: ConfigMap | Secret,
  entries: StringMap,
): SecretSpec {
  const binary = object.kind === "ConfigMap" ? object.binaryData : undefined;
  return {
    Name: qualifyName(namespace, object.metadata.name),
    Labels: binary ? { [BINARY_KEYS_LABEL]: Object.keys(binary).join() } : {},
    Namespace: namespace,
    Owner: toObjectOwner(object),
    Entries: entries,
  };
}

function encodeEntries({ data = {}, binaryData = {} }: ConfigMap): StringMap {
  return Object.fromEntries([
    ...Object.entries(data).map(([key, text]) => [key, Buffer.from(text).toString("base64")]),
    ...Object.entries(binaryData),
  ]);
}
