import { count, flag, oneOf, optional, plain, record, text } from "../lib/util/schema.ts";
import { type AnyObject, type ApiFailure, KIND_NAMES, type Kind } from "./kubernetes/index.ts";
import { defineReadMethod, defineWriteMethod, returns } from "./method.ts";
import type { ResourceChange, ResourceRow } from "./resources.ts";

/** Selects objects of one kind. An empty namespace or name selects all. */
export interface ResourceTarget {
  readonly kind: Kind;
  readonly namespace: string;
  readonly name: string;
}

export interface ResourceDeleteOptions {
  readonly propagationPolicy?: "Orphan" | "Background" | "Foreground";
  readonly gracePeriodSeconds?: number;
  /** Preconditions. */
  readonly uid?: string;
  readonly resourceVersion?: string;
}

/** The result of a write. `index` is the object's new `resourceVersion`. */
export type ResourceWriteResult =
  | { readonly kind: "stored" | "deleted"; readonly object: AnyObject; readonly index: number }
  | { readonly kind: "failed"; readonly failure: ApiFailure };

const target = record<ResourceTarget>({ kind: oneOf(...KIND_NAMES), namespace: text, name: text });
const deleteOptions = record<ResourceDeleteOptions>({
  propagationPolicy: optional(oneOf("Orphan", "Background", "Foreground")),
  gracePeriodSeconds: optional(count),
  uid: optional(text),
  resourceVersion: optional(text),
});

/** The RPC methods behind the Kubernetes API. Older servers reject them with `not-found`. */
export const RESOURCE_METHODS = {
  /**
   * Turns on the Kubernetes API, and returns the administrator's bearer token. The token is empty
   * if ACLs deny by default, because clients then use their ACL tokens. `rotate` replaces it.
   */
  "Kubernetes.Enable": defineWriteMethod({ rotate: flag }, returns<{ readonly token: string }>()),
  /** Reports whether the token has this access. `host` includes `write`. Rejects an unknown token. */
  "Kubernetes.Allowed": defineReadMethod(
    { target, access: oneOf("read", "write", "host") },
    returns<boolean>(),
  ),
  /** Returns the selected objects, and the index from which to watch for changes to them. */
  "Kubernetes.List": defineReadMethod(
    { target },
    returns<{ readonly rows: readonly ResourceRow[]; readonly index: number }>(),
  ),
  /**
   * Returns the changes after `options.minIndex`, and the index from which to continue. `changes`
   * is `undefined` if they are no longer known.
   */
  "Kubernetes.Changes": defineReadMethod(
    { target },
    returns<{ readonly changes: readonly ResourceChange[] | undefined; readonly index: number }>(),
  ),
  /**
   * Validates and stores an object if its row still has the `modifyIndex` in `seen`, which is 0 to
   * create it. With `status`, only the status is written; otherwise everything but the status.
   */
  "Kubernetes.Write": defineWriteMethod(
    { target, object: plain, seen: count, status: flag, dryRun: flag },
    returns<ResourceWriteResult>(),
  ),
  /** Deletes an object, or marks it as terminating. `evict` honors a pod's disruption budget. */
  "Kubernetes.Delete": defineWriteMethod(
    { target, deletion: deleteOptions, evict: flag, dryRun: flag },
    returns<ResourceWriteResult>(),
  ),
} as const;

/** A name in the certificate of every Kubernetes API server, whatever its address. */
export const KUBERNETES_SERVER_NAME = "kubernetes";

/** Where a server's Kubernetes API listens. */
export interface KubernetesEndpoint {
  /** An HTTPS URL. */
  readonly server: string;
  /** In PEM format. */
  readonly certificateAuthority: string;
}
