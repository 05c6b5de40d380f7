import {
  type Explanation,
  encodeReason,
  explain,
  quote,
  readReason,
} from "../../../model/index.ts";
import { type Event, formatTime, type KubeObject } from "../../../model/kubernetes/index.ts";
import { MAX_EVENTS_PER_NAMESPACE } from "./limits.ts";
import type { ObjectEditor } from "./object-editor.ts";
import { getEventExpiry, hashValue, isTerminating } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";

/** The reasons of lasting warnings, each with its problem in `../overview`. A new one needs both. */
type LastingReason =
  | "AddressIgnored" // None, because many such Services exist only for discovery.
  | "BackendNotFound" // route-broken
  | "CertificateNotIssued" // certificate-not-issued
  | "ClusterIPInUse" // workload-invalid
  | "FailedBinding" // claim-unbound
  | "FailedCreate" // workload-invalid
  | "FailedDelete" // deletion-stuck
  | "FailedGetScale" // autoscaler-failing
  | "HostInUse" // route-conflict
  | "HostShared" // None, because both Ingresses are served.
  | "PortClosed" // port-closed
  | "PortInUse" // port-closed
  | "PortUnavailable" // port-closed, of the node
  | "ProvisioningFailed" // claim-unbound
  | "RouteClosed" // route-closed
  | "RuleShadowed" // route-conflict
  | "SecretNotFound" // certificate-invalid
  | "TokenUnavailable" // workload-invalid
  | "Unhealthy" // task-unready
  | "UnknownClass" // route-closed
  | "UnsupportedBackend"; // route-broken

export interface EventReport {
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
  /** The message as a code, if the overview shows it and it is one of the translated sentences. */
  readonly explanation?: Explanation | undefined;
}

const MESSAGE_CODE_ANNOTATION = "kvorum.io/message-code";
/** Bounds the work for an annotation that a user has written. */
const MAX_MESSAGE_CODE_LENGTH = 2_000;
/** The store's own error could name another tenant. */
const QUOTA_REASON = explain("store-revision-refused");

/**
 * Maximum length of an event name's prefix. It leaves room for a suffix within the 253-character
 * name limit.
 */
const MAX_PREFIX_LENGTH = 240;
const QUOTA_REFUSAL: EventReport = {
  type: "Warning",
  reason: "FailedCreate",
  message: QUOTA_REASON.Text,
};

/** Records an occurrence. Repeats increment the count of the existing event. */
export function recordEvent(
  pass: ObjectEditor,
  involvedObject: KubeObject,
  { explanation, ...report }: EventReport,
): void {
  const namespace = pass.peek("Namespace", pass.namespace);
  if (namespace === undefined || isTerminating(namespace)) return;
  const name = getEventName(involvedObject, report);
  const existing = pass.peek("Event", name);
  const { apiVersion, kind, metadata } = involvedObject;
  const header = existing ?? pass.buildHeader("Event", name);
  const annotations = explanation && {
    [MESSAGE_CODE_ANNOTATION]: JSON.stringify(encodeReason(explanation)),
  };
  pass.put({
    ...header,
    metadata: { ...(annotations && { annotations }), ...header.metadata },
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

/** Returns an event's message with its recorded code, or else as plain text. */
export function explainEvent({ message = "", metadata }: Event): Explanation {
  const code = metadata.annotations?.[MESSAGE_CODE_ANNOTATION];
  if (code === undefined || code.length > MAX_MESSAGE_CODE_LENGTH) return quote(message);
  try {
    return readReason(message, JSON.parse(code));
  } catch {
    return quote(message); // Users can edit events.
  }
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
  explanation?: Explanation,
): void {
  const report = { type: "Warning", reason, message, explanation } as const;
  if (pass.get("Event", getEventName(involvedObject, report)) !== undefined) return;
  if (pass.countEvents() < MAX_EVENTS_PER_NAMESPACE) recordEvent(pass, involvedObject, report);
}

/** Reports that the pods of a workload were refused, in an event and for its status. */
export function recordCreationFailure(
  pass: ReconcileContext,
  workload: KubeObject,
  message: string,
  explanation?: Explanation,
): void {
  pass.creationFailure = message;
  recordWarning(pass, workload, "FailedCreate", message, explanation);
}

/** Names the quota as the reason if a workload has to repeat a write that its pods depend on. */
export function reportQuotaRefusal(
  pass: ReconcileContext,
  workload: KubeObject,
  isRefused = pass.wasOverQuota,
): void {
  if (!isRefused || pass.creationFailure !== undefined) return;
  recordCreationFailure(pass, workload, QUOTA_REFUSAL.message, QUOTA_REASON);
  // Each workload has at most one such event.
  pass.batch.neutralIds.add(pass.getId("Event", getEventName(workload, QUOTA_REFUSAL)));
}

/** Deletes a workload's `FailedCreate` events, and so ends the problem that they cause. */
export function clearCreationFailures(pass: ReconcileContext, { metadata }: KubeObject): void {
  const prefix = pass.getId("Event", `${metadata.name.slice(0, MAX_PREFIX_LENGTH)}.`);
  for (const event of pass.batch.listByPrefix(prefix) as Iterable<Event>)
    if (event.reason === "FailedCreate" && event.involvedObject?.uid === metadata.uid)
      pass.remove(event);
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

/** Explains a Job's `Failed` condition by its reason, if the controller sets that reason. */
export function explainJobFailure(reason: string | undefined): Explanation | undefined {
  if (reason === "BackoffLimitExceeded") return explain("job-backoff-limit");
  return reason === "DeadlineExceeded" ? explain("job-deadline") : undefined;
}
