import {
  booleanSchema,
  finiteNumberSchema,
  list,
  oneOf,
  optional,
  record,
  stringSchema,
} from "../lib/util/schema.ts";
import type { ObjectRow } from "./changes.ts";
import { defineMethod, returns } from "./method.ts";
import { ACTION, LEADER_QUERY, WRITE } from "./method-classes.ts";

export const RECEIVER_TYPES = ["webhook", "slack", "ntfy", "email", "heartbeat"] as const;
type ReceiverType = (typeof RECEIVER_TYPES)[number];
type Severity = "critical" | "warning";

/** A destination for notifications. `url` and `secret` must never be shown or logged. */
export interface ReceiverSpec {
  readonly type: ReceiverType;
  readonly url: string;
  /** A bearer token, or the password of the SMTP user in `url`. */
  readonly secret?: string;
  /** The sender of email. */
  readonly from?: string;
  /** The recipients of email. */
  readonly to?: readonly string[];
  /**
   * How long a problem must last before it is sent, and be gone before it counts as resolved. For
   * a heartbeat, the time between two requests.
   */
  readonly delayMs: number;
  /** The lowest severity to send. */
  readonly severity: Severity;
  /** The address of the web UI, to which messages link. */
  readonly uiUrl: string;
  /** Whether messages quote tasks' logs and the output of checks, which may contain secrets. */
  readonly includesLogs?: boolean;
}

/** A receiver. `id` is its name. */
export interface ReceiverRow extends ObjectRow {
  readonly spec: ReceiverSpec;
  /** Set after repeated failures, until a delivery succeeds. `since` is in Unix milliseconds. */
  readonly failure?: { readonly since: number; readonly error: string };
}

/** Holds back notifications from `updatedAt` on. `id` selects the problems. */
export interface SilenceRow extends ObjectRow {
  readonly durationMs: number;
  readonly comment: string;
}

/** A problem that a receiver has been told about, or must be. `id` is `RECEIVER/PROBLEM_ID`. */
export interface NoticeRow extends ObjectRow {
  /**
   * `starting`: the problem must be sent. `open`: it has been sent. `ending`: its end must be sent.
   */
  readonly phase: "starting" | "open" | "ending";
  readonly problem: NotifiedProblem;
}

export interface NotificationRows {
  readonly receivers: ReceiverRow;
  readonly silences: SilenceRow;
  readonly notices: NoticeRow;
}

/** A problem as a message describes it. The text may come from a workload. */
export interface NotifiedProblem {
  readonly id: string;
  readonly code: string;
  readonly severity: Severity;
  /** Unix time in milliseconds. */
  readonly since: number;
  /** See `ProblemText` for these four fields. */
  readonly subject: string;
  readonly headline: string;
  readonly details: readonly string[];
  readonly path: string;
}

/** The JSON of `PUT /v1/notify/receiver/NAME`. An empty string selects the default. */
export interface ReceiverInput {
  readonly Type: ReceiverType;
  readonly URL: string;
  readonly Secret?: string;
  readonly From?: string;
  readonly To?: readonly string[];
  readonly Delay?: string;
  readonly Severity?: Severity;
  readonly UIURL?: string;
  readonly IncludeLogs?: boolean;
}

/** The JSON of `GET /v1/notify`. Times are Unix milliseconds. */
export interface NotificationStatus {
  readonly Receivers: readonly ReceiverStatus[];
  readonly Silences: readonly SilenceStatus[];
}

export interface ReceiverStatus {
  readonly Name: string;
  readonly Type: ReceiverType;
  /** The scheme, host and port of the receiver's URL. The rest is secret. */
  readonly Origin: string;
  readonly From: string;
  readonly To: readonly string[];
  /** A duration such as `1m0s`. */
  readonly Delay: string;
  readonly Severity: Severity;
  readonly UIURL: string;
  /** Present only if true. */
  readonly IncludeLogs?: boolean;
  /** The number of problems whose start or end has not been delivered yet. */
  readonly Pending: number;
  /** The last error of a receiver that keeps failing, or an empty string. */
  readonly Error: string;
}

export interface SilenceStatus {
  readonly Match: string;
  readonly Until: number;
  readonly Comment: string;
  /** True if a new silence names no problem and no object. Lists omit this. */
  readonly Unmatched?: boolean;
}

/** The result of one attempt to send a message. */
export interface DeliveryResult {
  readonly Delivered: boolean;
  /** The receiver's response, or why there was none. It contains no secret. */
  readonly Response: string;
}

const receiverSpecSchema = record<ReceiverSpec>({
  type: oneOf(...RECEIVER_TYPES),
  url: stringSchema,
  secret: optional(stringSchema),
  from: optional(stringSchema),
  to: optional(list(stringSchema)),
  delayMs: finiteNumberSchema,
  severity: oneOf("critical", "warning"),
  uiUrl: stringSchema,
  includesLogs: optional(booleanSchema),
});

export const NOTIFICATION_METHODS = {
  "Notify.List": defineMethod(LEADER_QUERY, {}, returns<NotificationStatus>()),
  /** Creates or replaces a receiver. */
  "Notify.SetReceiver": defineMethod(
    WRITE,
    { name: stringSchema, spec: receiverSpecSchema },
    returns<void>(),
  ),
  "Notify.DeleteReceiver": defineMethod(WRITE, { name: stringSchema }, returns<void>()),
  /** Sends a test message from the leader, without retries. */
  "Notify.Test": defineMethod(ACTION, { name: stringSchema }, returns<DeliveryResult>()),
  /** Creates or replaces a silence. */
  "Notify.SetSilence": defineMethod(
    WRITE,
    { match: stringSchema, durationMs: finiteNumberSchema, comment: stringSchema },
    returns<SilenceStatus>(),
  ),
  "Notify.DeleteSilence": defineMethod(WRITE, { match: stringSchema }, returns<void>()),
} as const;
