// These types declare a field as required if the API server always fills in a default for it.
import type { PersistentVolumeClaimSpec } from "./cluster.ts";
import type {
  Condition,
  IntOrString,
  KubeObject,
  LabelSelector,
  ObjectReference,
  StringMap,
  TemplateMeta,
  Time,
} from "./meta.ts";
import type { PodTemplateSpec } from "./pod.ts";

interface ControllerStatus {
  readonly observedGeneration?: number;
  readonly conditions?: readonly Condition[];
}

export interface ReplicaStatus extends ControllerStatus {
  readonly replicas?: number;
  readonly readyReplicas?: number;
  readonly availableReplicas?: number;
  readonly fullyLabeledReplicas?: number;
}

interface ControllerSpec<Selector = LabelSelector> {
  readonly selector: Selector;
  readonly template: PodTemplateSpec;
  readonly minReadySeconds?: number;
}

export interface RollingUpdate {
  readonly maxSurge: IntOrString;
  readonly maxUnavailable: IntOrString;
}

export interface ReplicationController extends KubeObject<"ReplicationController"> {
  readonly spec: ControllerSpec<StringMap> & { readonly replicas: number };
  readonly status?: ReplicaStatus;
}

export interface ReplicaSet extends KubeObject<"ReplicaSet"> {
  readonly spec: ControllerSpec & { readonly replicas: number };
  readonly status?: ReplicaStatus;
}

export interface Deployment extends KubeObject<"Deployment"> {
  readonly spec: ControllerSpec & {
    readonly replicas: number;
    readonly strategy: {
      readonly type: "RollingUpdate" | "Recreate";
      readonly rollingUpdate?: RollingUpdate;
    };
    readonly revisionHistoryLimit: number;
    readonly progressDeadlineSeconds: number;
    readonly paused?: boolean;
  };
  readonly status?: ReplicaStatus & {
    readonly updatedReplicas?: number;
    readonly unavailableReplicas?: number;
  };
}

export interface DaemonSet extends KubeObject<"DaemonSet"> {
  readonly spec: ControllerSpec & {
    readonly updateStrategy: {
      readonly type: "RollingUpdate" | "OnDelete";
      readonly rollingUpdate?: RollingUpdate;
    };
    readonly revisionHistoryLimit: number;
  };
  readonly status?: ControllerStatus & {
    readonly desiredNumberScheduled: number;
    readonly currentNumberScheduled: number;
    readonly numberMisscheduled: number;
    readonly numberReady: number;
    readonly updatedNumberScheduled?: number;
    readonly numberAvailable?: number;
    readonly numberUnavailable?: number;
  };
}

/** The reasons of the events from which the overview learns how a deleted Job ended. */
export const JOB_SUCCEEDED_REASON = "CompletionsReached";
export const FAILED_JOB_DELETED_REASON = "FailedJobDeleted";

/** Keeps a deleted StatefulSet until its claims follow the retention policy that it ended with. */
export const CLAIM_RETENTION_FINALIZER = "kvorum.io/claim-retention";

export interface StatefulSet extends KubeObject<"StatefulSet"> {
  readonly spec: ControllerSpec & {
    readonly replicas: number;
    readonly serviceName?: string;
    readonly podManagementPolicy: "OrderedReady" | "Parallel";
    readonly updateStrategy: {
      readonly type: "RollingUpdate" | "OnDelete";
      readonly rollingUpdate?: {
        readonly partition?: number;
        readonly maxUnavailable?: IntOrString;
      };
    };
    readonly revisionHistoryLimit: number;
    readonly ordinals?: { readonly start?: number };
    readonly volumeClaimTemplates?: readonly {
      readonly metadata: TemplateMeta & { readonly name: string };
      readonly spec: PersistentVolumeClaimSpec;
    }[];
    readonly persistentVolumeClaimRetentionPolicy: {
      readonly whenDeleted: "Retain" | "Delete";
      readonly whenScaled: "Retain" | "Delete";
    };
  };
  readonly status?: ReplicaStatus & {
    readonly currentReplicas?: number;
    readonly updatedReplicas?: number;
    readonly currentRevision?: string;
    readonly updateRevision?: string;
    readonly collisionCount?: number;
  };
}

export interface ControllerRevision extends KubeObject<"ControllerRevision"> {
  readonly revision: number;
  readonly data?: unknown;
}

/**
 * The spec of a Job. The API server fills in defaults and the selector for a Job, but not for the
 * job template of a CronJob.
 */
export interface JobSpec {
  readonly template: PodTemplateSpec;
  readonly selector?: LabelSelector;
  readonly manualSelector?: boolean;
  readonly parallelism?: number;
  readonly completions?: number;
  readonly completionMode?: "NonIndexed" | "Indexed";
  readonly backoffLimit?: number;
  readonly activeDeadlineSeconds?: number;
  readonly ttlSecondsAfterFinished?: number;
  readonly suspend?: boolean;
}

export interface Job extends KubeObject<"Job"> {
  readonly spec: JobSpec;
  readonly status?: {
    readonly conditions?: readonly Condition[];
    readonly startTime?: Time;
    readonly completionTime?: Time;
    readonly active?: number;
    readonly ready?: number;
    readonly terminating?: number;
    readonly succeeded?: number;
    readonly failed?: number;
    readonly completedIndexes?: string;
  };
}

export interface CronJob extends KubeObject<"CronJob"> {
  readonly spec: {
    readonly schedule: string;
    readonly timeZone?: string;
    readonly concurrencyPolicy: "Allow" | "Forbid" | "Replace";
    readonly suspend: boolean;
    readonly startingDeadlineSeconds?: number;
    readonly successfulJobsHistoryLimit: number;
    readonly failedJobsHistoryLimit: number;
    readonly jobTemplate: { readonly metadata?: TemplateMeta; readonly spec: JobSpec };
  };
  readonly status?: {
    readonly active?: readonly ObjectReference[];
    readonly lastScheduleTime?: Time;
    readonly lastSuccessfulTime?: Time;
  };
}

export interface PodDisruptionBudget extends KubeObject<"PodDisruptionBudget"> {
  readonly spec: {
    readonly selector?: LabelSelector;
    readonly minAvailable?: IntOrString;
    readonly maxUnavailable?: IntOrString;
    readonly unhealthyPodEvictionPolicy?: "IfHealthyBudget" | "AlwaysAllow";
  };
  /** An eviction decrements `disruptionsAllowed` in the same write that terminates the pod. */
  readonly status?: ControllerStatus & {
    readonly disruptionsAllowed: number;
    readonly currentHealthy: number;
    readonly desiredHealthy: number;
    readonly expectedPods: number;
  };
}
