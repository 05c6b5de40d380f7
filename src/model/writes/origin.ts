import type { ErrorCode } from "../../lib/util/errors.ts";
import type { WriteOptions } from "../options.ts";
import type { WriteId } from "./ids.ts";

/** Extra data that a receipt stores to answer a retry, if the command's result is not enough. */
export type ReceiptNote =
  | { readonly response: unknown }
  | { readonly error: readonly [code: ErrorCode, message: string] }
  /** The input of the method's entry in `server/writes/repeats.ts`. */
  | { readonly subject: unknown };

type RequestIdentity = Partial<
  Pick<WriteOptions, "token" | "writeId" | "message" | "expectedIndex">
>;

/**
 * The request that a command completes. Every proposal needs one, or `SAFE_TO_REPEAT`, so a handler
 * cannot leave out the receipt by accident.
 */
export class WriteOrigin {
  readonly note: ReceiptNote | undefined;
  /** Follows the accessor ID in the stamp of a bulk write. See `server/history/change-label.ts`. */
  readonly changeLabel: string;
  readonly #identity: RequestIdentity;

  private constructor(identity: RequestIdentity, note?: ReceiptNote, changeLabel = "") {
    this.#identity = identity;
    this.note = note;
    this.changeLabel = changeLabel;
  }

  /** Returns the origin of an RPC request. A request without options comes from the leader itself. */
  static of(request: object): WriteOrigin {
    return new WriteOrigin((request as { readonly options?: RequestIdentity }).options ?? {});
  }

  get token(): string | undefined {
    return this.#identity.token;
  }

  /** Is `undefined` while a server is too old for receipts. */
  get writeId(): WriteId | undefined {
    return this.#identity.writeId;
  }

  get message(): string | undefined {
    return this.#identity.message;
  }

  get expectedIndex(): number | undefined {
    return this.#identity.expectedIndex;
  }

  withNote(note: ReceiptNote): WriteOrigin {
    return new WriteOrigin(this.#identity, note, this.changeLabel);
  }

  withChangeLabel(changeLabel: string): WriteOrigin {
    return new WriteOrigin(this.#identity, this.note, changeLabel);
  }
}

/** The origin of the leader's own commands, and of those that only prepare a client's write. */
export const SAFE_TO_REPEAT: WriteOrigin = /* @__PURE__ */ WriteOrigin.of({});
