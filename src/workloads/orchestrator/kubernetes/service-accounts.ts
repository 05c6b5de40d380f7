import { getOwnEntry } from "../../../lib/util/objects.ts";
import {
  type ConfigMap,
  type Pod,
  ROOT_CA_CONFIG_MAP,
  type Secret,
} from "../../../model/kubernetes/index.ts";
import { type ClusterRow, listTokenFiles, type TaskRow } from "../../../model/workload/index.ts";
import {
  getSigningKey,
  isSecretTokenOf,
  issueSecretToken,
} from "../../../server/workloads/service-accounts/index.ts";
import { deleteIfAdmitted } from "./admitted-deletions.ts";
import { recordWarning } from "./events.ts";
import { isTerminating, withAnnotation } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { TOPICS } from "./topics.ts";

const TOKEN_SECRET_TYPE = "kubernetes.io/service-account-token";
const NAME_ANNOTATION = "kubernetes.io/service-account.name";
const UID_ANNOTATION = "kubernetes.io/service-account.uid";

/** Publishes the API's CA certificates in the namespace, and keeps the ConfigMap's other keys. */
export function syncRootCa(pass: ReconcileContext): void {
  pass.subscribe(TOPICS.cluster);
  const { cluster } = pass.view;
  if (cluster?.kubernetes?.accountKey === undefined) return;
  const configMap: ConfigMap = pass.getOrCreate("ConfigMap", ROOT_CA_CONFIG_MAP);
  pass.put({ ...configMap, data: { ...configMap.data, "ca.crt": formatCaBundle(cluster) } });
}

/**
 * Fills a Secret that asks for the token of a service account, and deletes it with the account. A
 * token that was copied from another cluster is left alone.
 */
export function syncTokenSecret(pass: ReconcileContext, secret: Secret): void {
  if (secret.type !== TOKEN_SECRET_TYPE || isTerminating(secret)) return;
  pass.subscribe(TOPICS.cluster);
  const { cluster } = pass.view;
  if (cluster?.kubernetes?.accountKey === undefined) return;
  const key = getSigningKey(cluster.kubernetes.accountKey);
  const { name, annotations } = secret.metadata;
  const account = pass.get("ServiceAccount", getOwnEntry(annotations, NAME_ANNOTATION) ?? "");
  const stored = Buffer.from(getOwnEntry(secret.data, "token") ?? "", "base64").toString();
  const isOwn = isSecretTokenOf(key, stored, secret);
  const isForAccount = getOwnEntry(annotations, UID_ANNOTATION) === account?.metadata.uid;
  if (isOwn && (account === undefined || !isForAccount)) {
    deleteIfAdmitted(pass, secret);
    return;
  }
  if (account === undefined || !pass.isStored(account) || (stored !== "" && !isForAccount)) return;
  // After a restore into another cluster, the stored token has the signature of another key.
  const token = isOwn ? stored : issueSecretToken(key, account, name);
  const encode = (text: string): string => Buffer.from(text).toString("base64");
  const data = {
    ...secret.data,
    "ca.crt": encode(formatCaBundle(cluster)),
    namespace: encode(pass.namespace),
    token: encode(token),
  };
  pass.put({ ...withAnnotation(secret, UID_ANNOTATION, account.metadata.uid), data });
}

/** Records an event if a pod runs without a token that its volumes declare. */
export function reportMissingToken(pass: ReconcileContext, pod: Pod, task: TaskRow): void {
  const [file] = listTokenFiles(task.spec);
  if (file === undefined || file.Account === "default" || task.nodeId === "") return;
  if (pass.getSpec("ServiceAccount", file.Account) !== undefined) return;
  const message = `The pod has no service account token, because the ServiceAccount "${file.Account}" does not exist; create it`;
  recordWarning(pass, pod, "TokenUnavailable", message);
}

/** During a CA rotation, a server may still present a certificate of the previous CA. */
function formatCaBundle({ authority, rotation }: ClusterRow): string {
  const certificates = [authority.certificate, ...(rotation ? [rotation.former] : [])];
  return certificates.map((pem) => `${pem.trim()}\n`).join("");
}
