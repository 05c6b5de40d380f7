// The faults that an agent reports through gossip while its requests fail or are slow.

import {
  type ErrorCode,
  FIXED_LIMIT_DETAIL,
  getErrorMessage,
  KvorumError,
  UPGRADE_REQUIRED_DETAIL,
} from "../../lib/util/errors.ts";
import { redactText } from "../../lib/util/net/redact-url.ts";
import { shortenError } from "./overdue-jobs.ts";

/** The gossip tag with a `ServingFault`, such as `slow:40`. A healthy agent does not have it. */
export const SERVING_FAULT_TAG = "serving";

/** A request that does not block is slow after this time, and so is a write to a server's disk. */
export const SLOW_OPERATION_MS = 1_000;

/** Leaves room for the other gossip tags. */
const MAX_DETAIL_LENGTH = 100;

const FAULT_KINDS = ["descriptors", "disk", "cpu", "errors", "overload", "slow", "limit"] as const;

export interface ServingFault {
  readonly kind: (typeof FAULT_KINDS)[number];
  /** The share of recent requests of one kind that failed or were slow, for a `RequestFault`. */
  readonly percent?: number;
  /** Describes the last affected request, usually by its error. */
  readonly detail?: string;
}

export interface RequestFault extends Pick<ServingFault, "detail"> {
  readonly kind: "errors" | "overload" | "slow";
}

export interface RequestOutcomes {
  /**
   * Records a failed or slow request, or a success if `fault` is `undefined`. Each `requestKind` is
   * judged by itself. It must come from a fixed set, such as the routes, and never from a caller.
   */
  record(requestKind: string, fault: RequestFault | undefined): void;
  /** Records a connection that a limit has refused. `detail` names the client and the setting. */
  recordRefusal?(detail: string): void;
}

/**
 * Maps error codes to faults of the agent. The HTTP status cannot be used, because Consul responds
 * with 500 to many invalid requests. A missing leader and a full store are reported separately.
 */
const FAULT_BY_ERROR_CODE: Readonly<Partial<Record<ErrorCode, RequestFault["kind"]>>> = {
  timeout: "errors",
  unavailable: "errors",
  disk: "errors",
  corrupt: "errors",
  "too-many-requests": "overload",
};

/** Returns the fault that an error indicates, or `undefined` if the error does not count. */
export function classifyRequestError(error: unknown): RequestFault | undefined {
  const detail = getErrorMessage(error);
  if (!(error instanceof KvorumError)) return { kind: "errors", detail };
  if (error.detail === UPGRADE_REQUIRED_DETAIL || error.detail === FIXED_LIMIT_DETAIL)
    return undefined;
  const kind = FAULT_BY_ERROR_CODE[error.code];
  return kind && { kind, detail };
}

export function formatServingFault({ kind, percent, detail }: ServingFault): string {
  const summary = percent === undefined ? kind : `${kind}:${percent}`;
  return detail ? `${summary} ${shortenError(redactText(detail), MAX_DETAIL_LENGTH)}` : summary;
}

/** Parses the tag's value. Returns `undefined` if it is invalid, or of an unknown kind. */
export function parseServingFault(text: string): ServingFault | undefined {
  const [, name, percent, detail] = /^(\w+)(?::(\d{1,3}))?(?: (.*))?$/s.exec(text) ?? [];
  const kind = FAULT_KINDS.find((known) => known === name);
  return (
    kind && {
      kind,
      ...(percent !== undefined && { percent: Number(percent) }),
      ...(detail && { detail }),
    }
  );
}
