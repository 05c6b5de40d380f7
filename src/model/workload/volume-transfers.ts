import {
  booleanSchema,
  discriminatedUnion,
  list,
  nonNegativeIntSchema,
  oneOf,
  optional,
  record,
  stringSchema,
  validateListedFields,
} from "../../lib/util/schema.ts";
import { defineMethod, returns } from "../method.ts";
import { ORCHESTRATOR_QUERY, ORCHESTRATOR_WRITE } from "../method-classes.ts";
import type {
  CodedError,
  CodedOutcome,
  ExplainedOutcome,
  StoredCode,
} from "../stored-explanations.ts";
import type { SecretRow, TaskRow, VolumeRow, VolumeTransfer } from "./rows.ts";

/** `volume` is a user's reference. Without `node`, the leader chooses one if it needs one. */
export type TransferRequest =
  | { readonly kind: "move"; readonly volume: string; readonly node?: string | undefined }
  /** Moves a node's volumes to other nodes, and then drains the node. */
  | { readonly kind: "drain"; readonly node: string }
  | { readonly kind: "export"; readonly volume: string; readonly stopsTasks: boolean }
  | {
      readonly kind: "import";
      readonly volume: string;
      readonly node?: string | undefined;
      readonly keepsSetuid: boolean;
    };

/** Where a node waits for the other side of a transfer, and the secret for that connection. */
export interface TransferEndpoint {
  readonly host: string;
  readonly port: number;
  readonly key: string;
}

/** A volume's current or last transfer. */
export interface TransferStatus extends Pick<VolumeTransfer, "id" | "kind" | "phase" | "error"> {
  readonly volumeId: string;
  readonly name: string;
  /** The host names of the node that has the volume, and of the one that receives it. */
  readonly node: string;
  readonly target?: string | undefined;
  readonly bytes?: number | undefined;
  readonly totalBytes?: number | undefined;
  readonly warnings: readonly string[];
  /** Set while an export or import waits for its client. */
  readonly endpoint?: TransferEndpoint | undefined;
}

export interface StartedTransfers extends ExplainedOutcome {
  readonly transfers: readonly TransferStatus[];
  /** For a drain, why some volumes stay on the node. */
  readonly warnings: readonly string[];
}

/**
 * A node's part in one phase of a transfer. `prepare` checks the node before any task stops. `send`
 * serves the volume, and `copy` fetches it. `stage` extracts an archive beside the volume's
 * contents, and `commit` or `discard` follows.
 */
export type TransferAction = "prepare" | "send" | "copy" | "stage" | "commit" | "discard";

/** A task whose successor will run on the node that receives a volume. */
export interface ArrivingTask {
  readonly task: TaskRow;
  readonly pullSecrets: readonly SecretRow[];
}

export interface TransferJob {
  readonly action: TransferAction;
  readonly volume: VolumeRow;
  readonly transfer: VolumeTransfer;
  /** For `prepare`, the tasks whose images and files the node must get. */
  readonly arriving?: readonly ArrivingTask[] | undefined;
  /** For `copy`, the node that sends the volume. */
  readonly from?: TransferEndpoint | undefined;
}

/** The state of a job. A node repeats its report for as long as the leader lists the job. */
export interface TransferReport extends CodedOutcome {
  /** See `getTransferJobId`. */
  readonly jobId: string;
  readonly endpoint?: TransferEndpoint | undefined;
  /** Absent until the other side has connected. */
  readonly bytes?: number | undefined;
  readonly totalBytes?: number | undefined;
  /** For `prepare`, how much the node can store. `totalBytes` is then the size of its copy. */
  readonly spareBytes?: number | undefined;
  /** Set once the job has succeeded. */
  readonly warnings?: readonly string[] | undefined;
  readonly error?: string | undefined;
}

/** An engine volume that a node created for a move, before the cluster has switched to it. */
export interface PendingCopy {
  readonly transferId: string;
  readonly volumeId: string;
  readonly generation: number;
  /** Whether the data is verified and on disk. */
  readonly isComplete?: boolean;
}

export interface TransferSync {
  readonly jobs: readonly TransferJob[];
  /** The volume IDs of the pending copies to keep, and of those to delete. */
  readonly committed: readonly string[];
  readonly abandoned: readonly string[];
}

export function isTransferActive({ transfer }: VolumeRow): boolean {
  return transfer !== undefined && !hasTransferEnded(transfer);
}

export function hasTransferEnded({ phase }: Pick<VolumeTransfer, "phase">): boolean {
  return phase === "done" || phase === "failed";
}

/**
 * Returns a transfer after a failure. An import that has begun to write must first discard that, or
 * finish replacing the contents. A move that has switched nodes only stops waiting for its tasks.
 */
export function interruptTransfer(transfer: VolumeTransfer, failure: CodedError): VolumeTransfer {
  const { kind, phase } = transfer;
  if (phase === "replacing" || phase === "discarding") return transfer;
  if (phase === "starting")
    return { ...transfer, phase: transfer.error === undefined ? "done" : "failed" };
  const hasWritten = kind === "import" && phase === "copying";
  return { ...transfer, phase: hasWritten ? "discarding" : "failed", ...failure };
}

export function getTransferJobId({ transfer, volume, action }: TransferJob): string {
  return `${transfer.id}/${volume.id}/${action}`;
}

type Request<Kind> = Extract<TransferRequest, { readonly kind: Kind }>;

const storedCodeSchema = validateListedFields<StoredCode>({ code: stringSchema });
const volume = stringSchema;
const node = optional(stringSchema);
const requestSchema = discriminatedUnion<TransferRequest>("kind", {
  move: record<Request<"move">>({ kind: oneOf("move"), volume, node }),
  drain: record<Request<"drain">>({ kind: oneOf("drain"), node: stringSchema }),
  export: record<Request<"export">>({ kind: oneOf("export"), volume, stopsTasks: booleanSchema }),
  import: record<Request<"import">>({
    kind: oneOf("import"),
    volume,
    node,
    keepsSetuid: booleanSchema,
  }),
});
const reportSchema = record<TransferReport>({
  jobId: stringSchema,
  endpoint: optional(
    record<TransferEndpoint>({ host: stringSchema, port: nonNegativeIntSchema, key: stringSchema }),
  ),
  bytes: optional(nonNegativeIntSchema),
  totalBytes: optional(nonNegativeIntSchema),
  spareBytes: optional(nonNegativeIntSchema),
  warnings: optional(list(stringSchema)),
  warningCodes: optional(list(storedCodeSchema)),
  error: optional(stringSchema),
  errorCode: optional(storedCodeSchema),
});
const pendingCopySchema = record<PendingCopy>({
  transferId: stringSchema,
  volumeId: stringSchema,
  generation: nonNegativeIntSchema,
  isComplete: optional(booleanSchema),
});

/** RPC methods that control moves, exports and imports. The data takes another path. */
export const TRANSFER_METHODS = {
  "Transfer.Start": defineMethod(
    { ...ORCHESTRATOR_WRITE, activation: "before" },
    { request: requestSchema },
    returns<StartedTransfers>(),
  ),
  "Transfer.Get": defineMethod(ORCHESTRATOR_QUERY, { volume }, returns<TransferStatus>()),
  /** Fails a volume's transfer. With `id`, does nothing unless that transfer is in progress. */
  "Transfer.Cancel": defineMethod(
    ORCHESTRATOR_WRITE,
    { volume, id: optional(stringSchema), reason: stringSchema },
    returns<void>(),
  ),
  /** Reports a node's progress, and returns the jobs that the node must run. */
  "Transfer.Sync": defineMethod(
    ORCHESTRATOR_QUERY,
    { nodeId: stringSchema, reports: list(reportSchema), copies: list(pendingCopySchema) },
    returns<TransferSync>(),
  ),
};
