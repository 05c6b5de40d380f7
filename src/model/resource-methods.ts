import {
  booleanSchema,
  list,
  nonNegativeIntSchema,
  oneOf,
  optional,
  record,
  stringSchema,
  throwSchemaError,
  unknownSchema,
} from "../lib/util/schema.ts";
import {
  type AnyKubeObject,
  type ApiFailure,
  isCustomKind,
  isResourceKind,
  type Kind,
} from "./kubernetes/index.ts";
import { defineMethod, returns } from "./method.ts";
import { ACTION, KUBERNETES_READ, LEADER_QUERY, WRITE } from "./method-classes.ts";
import { listIn } from "./page-formats.ts";
import type { ResourceChange, ResourceRow } from "./resources.ts";
import type { KeyAccess } from "./workload/spec.ts";

/** Selects objects of one kind. An empty namespace or name selects all. */
export interface ResourceTarget {
  readonly kind: Kind;
  readonly namespace: string;
  readonly name: string;
}

export interface ResourceDeleteOptions {
  readonly propagationPolicy?: "Orphan" | "Background" | "Foreground";
  readonly gracePeriodSeconds?: number;
  /**
   * If `uid` or `resourceVersion` is set, the deletion succeeds only if the object has the same
   * value.
   */
  readonly uid?: string;
  readonly resourceVersion?: string;
}

/** What the token of a write may do beyond the object's namespace. */
export interface ObjectWritePrivileges {
  /** Permits pods with host access, and any port on the nodes. */
  readonly allowsHost: boolean;
  readonly isOperator: boolean;
  /** Reports whether the token may add instances to a service of the catalog. */
  canRegister(service: string): boolean;
  /** Describes a part of the access that the token lacks. Absent if it can have none. */
  findMissingKeyAccess?(access: KeyAccess): string | undefined;
  /** The caller's identity. It is absent unless RBAC applies to the caller. */
  readonly user?: { readonly username: string; readonly groups: readonly string[] };
}

export type ObjectDeletePrivileges = Pick<ObjectWritePrivileges, "isOperator" | "user">;

/** The result of a write. `index` is the object's new `resourceVersion`. */
export type ResourceWriteResult =
  | {
      readonly kind: "stored" | "deleted";
      readonly object: AnyKubeObject;
      readonly index: number;
      readonly warnings?: readonly string[];
    }
  | {
      readonly kind: "failed";
      readonly failure: ApiFailure;
      readonly warnings?: readonly string[];
    };

/** A write may wait for webhooks, each of which may take 30 seconds. */
const ADMISSION_TIMEOUT_MS = 65_000;

const target = record<ResourceTarget>({
  kind: (value, path) => {
    const kind = stringSchema(value, path);
    return isResourceKind(kind) || isCustomKind(kind) ? kind : throwSchemaError("a kind", path);
  },
  namespace: stringSchema,
  name: stringSchema,
});
const deleteOptions = record<ResourceDeleteOptions>({
  propagationPolicy: optional(oneOf("Orphan", "Background", "Foreground")),
  gracePeriodSeconds: optional(nonNegativeIntSchema),
  uid: optional(stringSchema),
  resourceVersion: optional(stringSchema),
});

/** The RPC methods behind the Kubernetes API. */
export const RESOURCE_METHODS = {
  /**
   * Enables the Kubernetes API and returns the administrator's bearer token. If ACLs deny by
   * default, clients authenticate with their ACL tokens, so the returned bearer token is empty. Set
   * `rotate` to generate a new bearer token.
   */
  "Kubernetes.Enable": defineMethod(
    { ...ACTION, isIdempotent: true, activation: "before" },
    { rotate: booleanSchema },
    returns<{ readonly token: string }>(),
  ),
  /**
   * Records where a server serves the API, or with port 0 that it does not. `secret` is the
   * administrator's bearer token, which the server reads from its store.
   */
  "Kubernetes.Announce": defineMethod(
    ACTION,
    { secret: stringSchema, agentId: stringSchema, host: stringSchema, port: nonNegativeIntSchema },
    returns<undefined>(),
  ),
  /**
   * Issues the service account tokens for a task of the calling node, in the order of
   * `listTokenFiles`. A token is empty if its account is missing or opts out. Nothing is stored.
   */
  "Kubernetes.TaskTokens": defineMethod(
    LEADER_QUERY,
    { nodeId: stringSchema, taskId: stringSchema },
    returns<{ readonly tokens: readonly string[] }>(),
  ),
  /**
   * Reports whether the caller's token has the requested access to the target. To have `host`
   * access, the token must also have `write` access. Fails if the token does not exist.
   */
  "Kubernetes.Allowed": defineMethod(
    KUBERNETES_READ,
    { target, access: oneOf("read", "write", "host") },
    returns<boolean>(),
  ),
  /**
   * Returns the selected objects in the order of their row IDs, and the index from which to watch
   * for changes to them. The list may omit the rows up to the ID `after`.
   */
  "Kubernetes.List": defineMethod(
    { ...KUBERNETES_READ, flow: "list", pages: listIn("rows") },
    { target, after: optional(stringSchema) },
    returns<{ readonly rows: readonly ResourceRow[]; readonly index: number }>(),
  ),
  /**
   * Returns the changes after `options.minIndex`, and the index for the next call. `changes` is
   * `undefined` if the server's history no longer goes back that far.
   */
  "Kubernetes.Changes": defineMethod(
    KUBERNETES_READ,
    { target },
    returns<{
      readonly changes: readonly ResourceChange[] | undefined;
      readonly index: number;
    }>(),
  ),
  /**
   * Validates and stores an object. `seen` is the expected `modifyIndex` of the row, or 0 to create
   * the object. If `status` is true, only the object's status is written. Otherwise all fields
   * except the status are written. The optional fields describe the client's request to
   * admission: `scale` and `finalize` name the subresource that it changed.
   */
  "Kubernetes.Write": defineMethod(
    { ...WRITE, orchestrator: "loaded", activation: "object", timeoutMs: ADMISSION_TIMEOUT_MS },
    {
      target,
      object: unknownSchema,
      seen: nonNegativeIntSchema,
      status: booleanSchema,
      scale: optional(booleanSchema),
      finalize: optional(booleanSchema),
      fieldManager: optional(stringSchema),
      isNameGenerated: optional(booleanSchema),
      dryRun: booleanSchema,
    },
    returns<ResourceWriteResult>(),
  ),
  /** Passes the TokenRequest for a service account through admission. Nothing is stored. */
  "Kubernetes.AdmitToken": defineMethod(
    { ...LEADER_QUERY, orchestrator: "loaded", timeoutMs: ADMISSION_TIMEOUT_MS },
    { target, spec: unknownSchema },
    returns<ResourceWriteResult>(),
  ),
  /** Converts custom objects to another version with their definition's webhook. */
  "Kubernetes.Convert": defineMethod(
    { ...LEADER_QUERY, orchestrator: "loaded" },
    { target, apiVersion: stringSchema, objects: list(unknownSchema) },
    returns<{ readonly objects: readonly AnyKubeObject[] } | { readonly failure: ApiFailure }>(),
  ),
  /** Deletes an object, or marks it as terminating. `evict` honors a pod's disruption budget. */
  "Kubernetes.Delete": defineMethod(
    { ...WRITE, orchestrator: "loaded", timeoutMs: ADMISSION_TIMEOUT_MS },
    { target, deletion: deleteOptions, evict: booleanSchema, dryRun: booleanSchema },
    returns<ResourceWriteResult>(),
  ),
} as const;

/**
 * A host name that the certificate of every Kubernetes API server contains, regardless of the
 * server's address.
 */
export const KUBERNETES_SERVER_NAME = "kubernetes";

/** The address and CA certificate of a server's Kubernetes API. */
export interface KubernetesEndpoint {
  /** An HTTPS URL. */
  readonly server: string;
  /** In PEM format. */
  readonly certificateAuthority: string;
}
