import type { AnyKubeObject } from "../../../model/kubernetes/index.ts";
import { reconcileDisruptionBudget } from "./budgets.ts";
import { CLUSTER_ID, reconcileCluster } from "./cluster.ts";
import { reconcileConfigMap, reconcileSecret } from "./data.ts";
import { reconcileDefinition } from "./definitions.ts";
import { expireEvents } from "./events.ts";
import { collectGarbage } from "./garbage.ts";
import { reconcileNamespace } from "./namespaces.ts";
import { reconcileIngress } from "./network/ingresses.ts";
import { reconcileService } from "./network/services.ts";
import { reconcileNode } from "./nodes.ts";
import { isTerminating } from "./objects.ts";
import { isDeploymentRevision, removeUnusedServices } from "./orphans.ts";
import { reconcilePod } from "./pods.ts";
import { reconcileQuota } from "./quotas/resource-quotas.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { reconcileClusterRole } from "./roles.ts";
import type { Steps } from "./steps.ts";
import {
  dropOutdatedOwners,
  finalizeStatefulSet,
  syncClaimOwners,
} from "./storage/claim-retention.ts";
import { reconcileClaim } from "./storage/claims.ts";
import { reconcilePersistentVolume } from "./storage/persistent-volumes.ts";
import { reconcileCronJob } from "./workloads/cron-jobs.ts";
import { reconcileDaemonSet } from "./workloads/daemon-sets.ts";
import { reconcileDeployment } from "./workloads/deployments.ts";
import { reconcileJob } from "./workloads/jobs.ts";
import { reconcileReplicaSet } from "./workloads/replica-sets.ts";
import { createPodClaims, reconcileStatefulSet } from "./workloads/stateful-sets.ts";

/** Reconciles one object. If the object was deleted, removes what was generated from it. */
export function* reconcileObject(pass: ReconcileContext): Steps {
  if (pass.id === CLUSTER_ID) return reconcileCluster(pass);
  if (pass.kind === "PersistentVolumeClaim") dropOutdatedOwners(pass);
  collectGarbage(pass);
  switch (pass.kind) {
    case "ClusterRole":
      return yield* reconcileClusterRole(pass);
    case "ConfigMap":
      return reconcileConfigMap(pass);
    case "CustomResourceDefinition":
      return reconcileDefinition(pass);
    case "Event":
      // The ID without a name stands for all events of the namespace.
      return pass.name === "" ? expireEvents(pass) : undefined;
    case "Ingress":
      return reconcileIngress(pass);
    case "Namespace":
      return reconcileNamespace(pass);
    case "LimitRange":
    case "NetworkPolicy":
      return;
    case "ResourceQuota":
      return yield* reconcileQuota(pass);
    case "Node":
      return reconcileNode(pass);
    case "PersistentVolume":
      return reconcilePersistentVolume(pass);
    case "PersistentVolumeClaim":
      return yield* reconcileClaim(pass);
    case "PodDisruptionBudget":
      return yield* reconcileDisruptionBudget(pass);
    case "Secret":
      return reconcileSecret(pass);
    case "Service":
      return yield* reconcileService(pass);
    default: {
      const object = pass.batch.get(pass.id);
      if (object !== undefined) yield* reconcileWorkload(pass, object);
      yield* removeUnusedServices(pass);
    }
  }
}

function* reconcileWorkload(pass: ReconcileContext, object: AnyKubeObject): Steps {
  if (object.kind === "Pod") {
    yield* syncClaimOwners(pass, object);
    yield* reconcilePod(pass, object);
    return yield* createPodClaims(pass);
  }
  if (object.kind === "StatefulSet" && isTerminating(object))
    yield* finalizeStatefulSet(pass, object);
  if (isTerminating(object) || isDeploymentRevision(object)) return;
  switch (object.kind) {
    case "CronJob":
      return yield* reconcileCronJob(pass, object);
    case "DaemonSet":
      return yield* reconcileDaemonSet(pass, object);
    case "Deployment":
      return yield* reconcileDeployment(pass, object);
    case "Job":
      return yield* reconcileJob(pass, object);
    case "ReplicaSet":
    case "ReplicationController":
      return yield* reconcileReplicaSet(pass, object);
    case "StatefulSet":
      return yield* reconcileStatefulSet(pass, object);
    default:
      return;
  }
}
