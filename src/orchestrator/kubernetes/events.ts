import { formatTime, type KubeObject, parseTime } from "../../model/kubernetes/index.ts";
import { EVENT_TTL_MS, MAX_EVENTS_PER_NAMESPACE } from "./limits.ts";
import { hashValue, isTerminating } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";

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

/** Records an occurrence. Repeats increment the count of the existing event. */
export function recordEvent(
  pass: ReconcileContext,
  involvedObject: KubeObject,
  report: EventReport,
): void {
  const namespace = pass.get("Namespace", pass.namespace);
  if (namespace === undefined || isTerminating(namespace)) return;
  const name = getEventName(involvedObject, report);
  const existing = pass.get("Event", name);
  const { apiVersion, kind, metadata } = involvedObject;
  pass.put({
    ...pass.getOrCreate("Event", name),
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
  pass: ReconcileContext,
  involvedObject: KubeObject,
  reason: string,
  message: string,
): void {
  const report = { type: "Warning", reason, message } as const;
  if (pass.get("Event", getEventName(involvedObject, report)) !== undefined) return;
  if (pass.list("Event").length < MAX_EVENTS_PER_NAMESPACE)
    recordEvent(pass, involvedObject, report);
}

/** Deletes expired events, and the oldest ones if the namespace has too many. */
export function expireEvents(pass: ReconcileContext): void {
  const events = pass.list("Event").map((event) => ({
    event,
    expiresAt: parseTime(event.lastTimestamp ?? event.metadata.creationTimestamp) + EVENT_TTL_MS,
  }));
  for (const [rank, { event, expiresAt }] of events
    .sort((a, b) => b.expiresAt - a.expiresAt)
    .entries()) {
    if (rank >= MAX_EVENTS_PER_NAMESPACE || expiresAt <= pass.now) pass.remove(event);
    else pass.scheduleAt(expiresAt);
  }
}

function getEventName({ metadata }: KubeObject, { reason, message }: EventReport): string {
  return `${metadata.name.slice(0, MAX_PREFIX_LENGTH)}.${hashValue([metadata.uid, reason, message])}`;
}
