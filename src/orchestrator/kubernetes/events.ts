import {
  formatTime,
  type KubeObject,
  QUOTA_REFUSAL_MESSAGE,
} from "../../model/kubernetes/index.ts";
import { MAX_EVENTS_PER_NAMESPACE } from "./limits.ts";
import type { ObjectEditor } from "./object-editor.ts";
import { getEventExpiry, hashValue, isTerminating } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";

/** The reasons of lasting warnings, each with its problem in `../overview`. A new one needs both. */
type LastingReason =
  | "BackendNotFound" // route-broken
  | "CertificateNotIssued" // certificate-not-issued
  | "ClusterIPInUse" // workload-invalid
  | "FailedBinding" // claim-unbound
  | "FailedCreate" // workload-invalid
  | "FailedDelete" // deletion-stuck
  | "FailedGetScale" // autoscaler-failing
  | "HostInUse" // route-conflict
  | "HostShared" // None, because both Ingresses are served.
  | "NotEnforced" // policy-unenforced
  | "PortClosed" // port-closed, unless only nodes of an older release are affected
  | "PortInUse" // port-closed
  | "PortUnavailable" // port-closed, of the node
  | "ProvisioningFailed" // claim-unbound
  | "RouteClosed" // route-closed
  | "RuleShadowed" // route-conflict
  | "SecretNotFound" // certificate-invalid
  | "TokenUnavailable" // workload-invalid, unless the node runs an older release
  | "Unhealthy" // task-unready
  | "UnknownClass" // route-closed
  | "UnsupportedBackend"; // route-broken

export interface EventReport {
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
}

/**
 * Maximum length of an event name's prefix. It leaves room for a suffix within the 253-character
 * name limit.
 */
const MAX_PREFIX_LENGTH = 240;
const QUOTA_REFUSAL: EventReport = {
  type: "Warning",
  reason: "FailedCreate",
  message: QUOTA_REFUSAL_MESSAGE,
};

/** Records an occurrence. Repeats increment the count of the existing event. */
export function recordEvent(
  pass: ObjectEditor,
  involvedObject: KubeObject,
  report: EventReport,
): void {
  const namespace = pass.peek("Namespace", pass.namespace);
  if (namespace === undefined || isTerminating(namespace)) return;
  const name = getEventName(involvedObject, report);
  const existing = pass.peek("Event", name);
  const { apiVersion, kind, metadata } = involvedObject;
  pass.put({
    ...(existing ?? pass.buildHeader("Event", name)),
    ...report,
    involvedObject: {
      apiVersion,
      kind,
      namespace: pass.namespace,
      name: metadata.name,
      uid: metadata.uid,
    },
    source: { component: "kvorum" },
    count: (existing?.count ?? 0) + 1,
    firstTimestamp: existing?.firstTimestamp ?? formatTime(pass.now),
    lastTimestamp: formatTime(pass.now),
  });
}

/**
 * Records a Warning event for a persistent problem. Does nothing if the event already exists or the
 * namespace has reached its event limit.
 */
export function recordWarning(
  pass: ObjectEditor,
  involvedObject: KubeObject,
  reason: LastingReason,
  message: string,
): void {
  const report = { type: "Warning", reason, message } as const;
  if (pass.get("Event", getEventName(involvedObject, report)) !== undefined) return;
  if (pass.countEvents() < MAX_EVENTS_PER_NAMESPACE) recordEvent(pass, involvedObject, report);
}

/** Reports that the pods of a workload were refused, in an event and for its status. */
export function recordCreationFailure(
  pass: ReconcileContext,
  workload: KubeObject,
  message: string,
): void {
  pass.creationFailure = message;
  recordWarning(pass, workload, "FailedCreate", message);
}

/** Names the quota as the reason if a workload has to repeat a write that its pods depend on. */
export function reportQuotaRefusal(
  pass: ReconcileContext,
  workload: KubeObject,
  isRefused = pass.wasOverQuota,
): void {
  if (!isRefused || pass.creationFailure !== undefined) return;
  recordCreationFailure(pass, workload, QUOTA_REFUSAL.message);
  // Each workload has at most one such event.
  pass.batch.neutralIds.add(pass.getId("Event", getEventName(workload, QUOTA_REFUSAL)));
}

/** Deletes the event of `reportQuotaRefusal`, and so ends the problem that it causes. */
export function clearQuotaRefusal(pass: ReconcileContext, workload: KubeObject): void {
  const event = pass.peek("Event", getEventName(workload, QUOTA_REFUSAL));
  if (event !== undefined) pass.remove(event);
}

/** Deletes expired events, and the oldest ones if the namespace has too many. */
export function expireEvents(pass: ReconcileContext): void {
  const events = pass.index.getEvents(pass.namespace);
  let excess = (events?.size ?? 0) - MAX_EVENTS_PER_NAMESPACE;
  for (const [, name] of events?.entries() ?? []) {
    const event = pass.peek("Event", name);
    if (event !== undefined && excess <= 0 && getEventExpiry(event) > pass.now) {
      pass.scheduleAt(getEventExpiry(event));
      return;
    }
    if (pass.deferIfFull()) return;
    if (event !== undefined) pass.remove(event);
    excess -= 1;
  }
}

function getEventName({ metadata }: KubeObject, { reason, message }: EventReport): string {
  return `${metadata.name.slice(0, MAX_PREFIX_LENGTH)}.${hashValue([metadata.uid, reason, message])}`;
}
