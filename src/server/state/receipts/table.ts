import { assert } from "../../../lib/util/assert.ts";
import { decodeMsgpack } from "../../../lib/util/encoding/msgpack.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import {
  integerSchema,
  oneOf,
  record,
  stringSchema,
  unknownSchema,
} from "../../../lib/util/schema.ts";
import { type TxnResponse, WRITER_KINDS, type WriterKind } from "../../../model/index.ts";
import type { SnapshotChunkWriter } from "../snapshot-writer.ts";
import type { SnapshotTable } from "../tables/table.ts";
import type { WriteClaim } from "./claim.ts";
import { dropResult, type Generation, RECEIPT_BYTES, type Receipt, ReceiptPool } from "./pool.ts";

/**
 * The most that one entry advances the receipts' clock, so that a clock jump expires no receipt.
 */
const MAX_CLOCK_STEP_MS = 10_000;
/** The memory of one result of a transaction, without its texts. */
const TXN_RESULT_BYTES = 192;
const MEMBER_BYTES = 16;
/** The encoding of a receipt is at most this many times its `bytes`. */
const MAX_ENCODING_RATIO = 3;
/** A snapshot with more receipts than all pools can hold is invalid. */
const MAX_LOADED_BYTES = 128 * 1024 * 1024;

/** The result of a command that was not applied, because of its claim. */
export class SkippedWrite {
  /** The receipt of the write's first application, or the reason for its refusal. */
  readonly verdict: Receipt | "expired" | "reused" | "full";

  constructor(verdict: SkippedWrite["verdict"]) {
    this.verdict = verdict;
  }
}

/** In a snapshot, this precedes the receipts of a generation. */
interface GenerationHeader {
  readonly kind: WriterKind;
  readonly name: "current" | "previous";
  readonly startMs: number;
  readonly lastIndex: number;
  readonly forgottenIndex: number;
  readonly clockMs: number;
  readonly stampMs: number;
}

const headerSchema = record<GenerationHeader>({
  kind: oneOf(...WRITER_KINDS),
  name: oneOf("current", "previous"),
  startMs: integerSchema,
  lastIndex: integerSchema,
  forgottenIndex: integerSchema,
  clockMs: integerSchema,
  stampMs: integerSchema,
});
const receiptSchema = record<Receipt>({
  writer: stringSchema,
  sequence: integerSchema,
  bytes: integerSchema,
  result: unknownSchema,
  note: stringSchema,
});

/**
 * Remembers the results of recent writes, so that a repeat has no effect. It has no trees, because it
 * is never rolled back, and does not count toward the quota.
 */
export class ReceiptTable implements SnapshotTable {
  readonly record = 22;
  readonly trees = [];
  readonly #pools: Readonly<Record<WriterKind, ReceiptPool>> = {
    slot: new ReceiptPool("slot"),
    key: new ReceiptPool("key"),
    "marked-key": new ReceiptPool("marked-key"),
  };
  #clockMs = 0;
  /** The leader's time in the last entry with a claim. */
  #stampMs = 0;
  #loading: Generation | undefined;
  #loadedBytes = 0;
  #hasGaps = false;

  /** The receipts of callers' keys that came without a mark. */
  get keyPool(): Pick<ReceiptPool, "current" | "freeBytes"> {
    return this.#pools.key;
  }

  /**
   * Prepares for a salvage that lacks earlier entries or rows. Its epoch and clock can differ from
   * those of the servers, so from now on a write is skipped only if it has a receipt.
   */
  tolerateGaps(): void {
    this.#hasGaps = true;
  }

  /** Returns why a write must not run, if its writer's receipt shows that. */
  find({ kind, writer, sequence }: WriteClaim["id"]): SkippedWrite | undefined {
    const pools = this.#pools;
    const receipt =
      kind === "slot"
        ? pools.slot.find(writer)
        : (pools.key.find(writer) ?? pools["marked-key"].find(writer));
    if (receipt === undefined) return undefined;
    if (receipt.sequence === sequence) return new SkippedWrite(receipt);
    if (kind !== "slot") return new SkippedWrite("reused");
    return receipt.sequence > sequence ? new SkippedWrite("expired") : undefined;
  }

  /** Advances the clock to an entry's stamp. Returns `undefined` if its write is certainly new. */
  admit(id: WriteClaim["id"], epoch: string, stampMs: number): SkippedWrite | undefined {
    const pool = this.#pools[id.kind];
    if (stampMs !== this.#stampMs || pool.isFull) {
      this.#clockMs += Math.min(Math.max(0, stampMs - this.#stampMs), MAX_CLOCK_STEP_MS);
      this.#stampMs = stampMs;
      for (const kind of WRITER_KINDS) this.#pools[kind].expire(this.#clockMs);
    }
    const known = this.find(id);
    if (this.#hasGaps) return known?.verdict === "reused" ? undefined : known;
    if (id.epoch !== epoch) return new SkippedWrite("expired");
    if (known !== undefined) return known;
    if (id.index < pool.forgottenIndex) return new SkippedWrite("expired");
    return pool.isFull ? new SkippedWrite("full") : undefined;
  }

  /** Records the result of a command that `admit` has let through. */
  add({ id, note }: WriteClaim, result: unknown, index: number): void {
    if (!leavesReceipt(result)) return;
    const { current } = this.#pools[id.kind];
    const kept = omitUnreturnedValues(result);
    const bytes = RECEIPT_BYTES + note.length + measureResult(kept);
    const replaced = current.put({
      writer: id.writer,
      sequence: id.sequence,
      bytes,
      result: kept,
      note,
    });
    // A write that was not admitted would have taken effect twice, or after its successor.
    const isNew = replaced === undefined || (id.kind === "slot" && replaced.sequence < id.sequence);
    assert(isNew || this.#hasGaps, "a receipt replaces only an earlier write of its slot");
    current.lastIndex = index;
  }

  /** Drops the results that contain a selected key, but still recognizes their writes. */
  purge(isSelected: (key: string) => boolean): void {
    for (const { current, previous } of Object.values(this.#pools))
      for (const generation of [current, previous])
        for (const receipt of generation.receipts.values()) {
          const { results } = (receipt.result ?? {}) as Partial<TxnResponse>;
          if (results?.some((one) => one.kind === "kv" && isSelected(one.entry.key)))
            generation.put(dropResult(receipt));
        }
  }

  freeze(): (to: SnapshotChunkWriter) => Iterable<unknown> {
    const clock = { clockMs: this.#clockMs, stampMs: this.#stampMs };
    // Until the first claim, a snapshot must stay readable for the previous release.
    const isUsed =
      clock.clockMs > 0 || Object.values(this.#pools).some(({ current }) => current.lastIndex > 0);
    const sections = (isUsed ? Object.values(this.#pools) : []).flatMap((pool) =>
      (["previous", "current"] as const).map((name) => {
        const { startMs, lastIndex, receipts } = pool[name];
        const { kind, forgottenIndex } = pool;
        const header: GenerationHeader = {
          kind,
          name,
          startMs,
          lastIndex,
          forgottenIndex,
          ...clock,
        };
        return { header, receipts: [...receipts.values()] };
      }),
    );
    const type = this.record;
    return function* (to) {
      for (const { header, receipts } of sections) {
        to.add(type, header);
        for (const receipt of receipts) yield to.add(type, receipt);
      }
    };
  }

  load(body: Uint8Array, name: string): void {
    this.#loadedBytes += Math.max(RECEIPT_BYTES, body.length / MAX_ENCODING_RATIO);
    if (this.#loadedBytes > MAX_LOADED_BYTES)
      throw new KvorumError("corrupt", "Cannot read snapshot: it has too many receipts");
    const value = decodeMsgpack(body);
    if (this.#loading !== undefined && Object.hasOwn(value ?? {}, "writer")) {
      const { writer, sequence, bytes, result, note } = receiptSchema(value, name);
      this.#loading.put({ writer, sequence, bytes, result, note });
      return;
    }
    const header = headerSchema(value, name);
    const pool = this.#pools[header.kind];
    pool.forgottenIndex = header.forgottenIndex;
    this.#loading = pool[header.name];
    this.#loading.startMs = header.startMs;
    this.#loading.lastIndex = header.lastIndex;
    this.#clockMs = header.clockMs;
    this.#stampMs = header.stampMs;
  }
}

/**
 * Reports whether a command's result ends its write. After a rollback or a conflict, the leader may
 * propose another command for the same write.
 */
export function leavesReceipt(result: unknown): boolean {
  const { kind, errors, value } = result as {
    readonly kind?: string;
    readonly errors?: readonly unknown[];
    readonly value?: { readonly conflicts?: readonly unknown[] };
  };
  return kind !== "refused" && !errors?.length && !value?.conflicts?.length;
}

/** Removes the values that a transaction has only written, which its response does not show. */
function omitUnreturnedValues(result: unknown): unknown {
  const response = result as Partial<TxnResponse>;
  if (response.results === undefined) return result;
  const results = response.results.map((one) =>
    one.kind === "kv" && !one.withValue ? { ...one, entry: { ...one.entry, value: "" } } : one,
  );
  return { ...response, results };
}

/** Returns the memory that a result keeps alive. Only transactions return rows. */
function measureResult(result: unknown): number {
  let bytes = 0;
  for (const one of (result as Partial<TxnResponse>).results ?? []) {
    const textBytes =
      one.kind === "kv" ? one.entry.key.length + one.entry.value.length : measureTexts(one);
    bytes += TXN_RESULT_BYTES + textBytes;
  }
  return bytes;
}

function measureTexts(value: unknown): number {
  if (typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 0;
  let bytes = 0;
  // A row that was loaded from a snapshot lacks its undefined members.
  for (const [name, member] of Object.entries(value))
    if (member !== undefined) bytes += MEMBER_BYTES + name.length + measureTexts(member);
  return bytes;
}
