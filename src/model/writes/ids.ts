// The identity that lets a write be repeated safely. See `server/writes/README.md`.
import {
  booleanSchema,
  nonNegativeIntSchema,
  oneOf,
  record,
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

/** A point in the store's history that precedes every attempt of a write. */
export interface WriteMark {
  readonly epoch: string;
  readonly index: number;
}

export interface WriteId extends WriteMark {
  readonly kind: WriterKind;
  readonly writer: string;
  /** A slot numbers its writes. For a key, this is a hash of the request. */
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

function matching(pattern: RegExp): Schema<string> {
  return (value, path) => {
    const text = stringSchema(value, path);
    if (!pattern.test(text)) throw new SchemaError("a valid name", path);
    return text;
  };
}

export const writeIdSchema = record<WriteId>({
  kind: oneOf(...WRITER_KINDS),
  writer: matching(new RegExp(`^[\\w-]{${WRITER_LENGTH}}$`)),
  sequence: nonNegativeIntSchema,
  epoch: matching(new RegExp(`^\\w{0,${MAX_EPOCH_LENGTH}}$`)),
  index: nonNegativeIntSchema,
  isRepeat: booleanSchema,
});

/** Returns the identity in a request's options, if it has one. */
export function getWriteId(request: object): WriteId | undefined {
  return (request as { readonly options?: { readonly writeId?: WriteId } }).options?.writeId;
}
