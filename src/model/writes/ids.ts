// The identity that lets a write be repeated safely. See `server/writes/README.md`.
import {
  booleanSchema,
  nonNegativeIntSchema,
  type Schema,
  SchemaError,
  stringSchema,
} from "../../lib/util/schema.ts";

/** How long the servers remember a caller's key that came without a mark. */
export const IDEMPOTENCY_WINDOW_MS = 300_000;
/** The length of a writer's name: 96 bits in base64url. */
export const WRITER_LENGTH = 16;
export const MAX_EPOCH_LENGTH = 12;

/**
 * A writer is one `slot` of an agent, a caller's `key`, or a `marked-key` whose caller supplies the
 * mark. The log stores the position in this list.
 */
export const WRITER_KINDS = ["slot", "key", "marked-key"] as const;
export type WriterKind = (typeof WRITER_KINDS)[number];

/** An epoch and an index that the store had reached before the first attempt of a write. */
export interface WriteMark {
  readonly epoch: string;
  readonly index: number;
}

export interface IssuedMark extends WriteMark {
  /** A lower bound on the time since the epoch began. */
  readonly minEpochAgeMs: number;
  /** The datacenter that stores global ACL objects, if that is another. */
  readonly aclPrimary?: string;
}

export interface WriteId extends WriteMark {
  readonly kind: WriterKind;
  readonly writer: string;
  /** For a slot, this is the write's sequence number. For a key, it is a hash of the request. */
  readonly sequence: number;
  /** Whether the agent has made an earlier attempt whose outcome it does not know. */
  readonly isRepeat: boolean;
}

/** A caller's `Idempotency-Key`, from which its agent makes a `WriteId`. */
export interface CallerKey {
  /** A hash of the key and the token. */
  readonly writer: string;
  readonly requestHash: number;
  readonly mark: WriteMark | undefined;
}

const WRITER_PATTERN = new RegExp(`^[\\w-]{${WRITER_LENGTH}}$`);
const EPOCH_PATTERN = new RegExp(`^\\w{0,${MAX_EPOCH_LENGTH}}$`);

/** Every write passes this schema, so it avoids the generic `record`. */
export const writeIdSchema: Schema<WriteId> = (value, path) => {
  const fields = (value ?? {}) as Readonly<Record<keyof WriteId, unknown>>;
  const kind = WRITER_KINDS[WRITER_KINDS.indexOf(fields.kind as WriterKind)];
  const writer = stringSchema(fields.writer, path);
  const epoch = stringSchema(fields.epoch, path);
  if (kind === undefined || !WRITER_PATTERN.test(writer) || !EPOCH_PATTERN.test(epoch))
    throw new SchemaError("a write ID", path);
  return {
    kind,
    writer,
    sequence: nonNegativeIntSchema(fields.sequence, path),
    epoch,
    index: nonNegativeIntSchema(fields.index, path),
    isRepeat: booleanSchema(fields.isRepeat, path),
  };
};

/** Returns the identity in a request's options, if it has one. */
export function getWriteId(request: object): WriteId | undefined {
  return (request as { readonly options?: { readonly writeId?: WriteId } }).options?.writeId;
}
