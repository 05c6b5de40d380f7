import type { Kind, KubeObjectOfKind, Namespace } from "../../model/kubernetes/index.ts";
import { reconcileDisruptionBudgets } from "./budgets.ts";
import { reconcileClaims } from "./claims.ts";
import { reconcileCronJob } from "./cron-jobs.ts";
import { reconcileDaemonSet } from "./daemon-sets.ts";
import { reconcileConfigMapsAndSecrets } from "./data.ts";
import { reconcileDeployment } from "./deployments.ts";
import { expireEvents } from "./events.ts";
import { collectGarbage, listNamespacedObjects } from "./garbage.ts";
import { reconcileIngresses } from "./ingresses.ts";
import { reconcileJob } from "./jobs.ts";
import { isTerminating } from "./objects.ts";
import { isDeploymentRevision, removeUnusedServices } from "./orphans.ts";
import { reconcilePods } from "./pods.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { reconcileReplicaSet } from "./replica-sets.ts";
import { reconcileServices } from "./services.ts";
import { reconcileStatefulSet } from "./stateful-sets.ts";

/**
 * Runs every controller on one namespace. Each controller sees the changes that earlier controllers
 * have staged.
 */
export function reconcileNamespace(pass: ReconcileContext): void {
  const namespace = pass.get("Namespace", pass.namespace);
  if (namespace !== undefined && isTerminating(namespace)) emptyNamespace(pass, namespace);
  else if (namespace !== undefined) pass.put(pass.getOrCreate("ServiceAccount", "default"));
  collectGarbage(pass);
  reconcileConfigMapsAndSecrets(pass);
  reconcilePods(pass);
  reconcileWorkloads(pass);
  removeUnusedServices(pass);
  reconcileClaims(pass);
  reconcileServices(pass);
  reconcileIngresses(pass);
  reconcileDisruptionBudgets(pass);
  expireEvents(pass);
}

function reconcileWorkloads(pass: ReconcileContext): void {
  const listActive = <K extends Kind>(kind: K): readonly KubeObjectOfKind<K>[] =>
    pass.list(kind).filter((object) => !isTerminating(object));
  for (const deployment of listActive("Deployment")) reconcileDeployment(pass, deployment);
  for (const set of [...listActive("ReplicaSet"), ...listActive("ReplicationController")]) {
    if (!isDeploymentRevision(set)) reconcileReplicaSet(pass, set);
  }
  for (const set of listActive("StatefulSet")) reconcileStatefulSet(pass, set);
  for (const set of listActive("DaemonSet")) reconcileDaemonSet(pass, set);
  for (const job of listActive("Job")) reconcileJob(pass, job);
  for (const cronJob of listActive("CronJob")) reconcileCronJob(pass, cronJob);
}

/** Deletes the contents of a terminating namespace, and then the namespace itself. */
function emptyNamespace(pass: ReconcileContext, namespace: Namespace): void {
  const objects = listNamespacedObjects(pass);
  for (const object of objects) pass.delete(object);
  if (objects.length === 0 && namespace.metadata.finalizers === undefined) pass.remove(namespace);
}
