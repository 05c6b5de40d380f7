import type { Soon } from "../lib/util/later.ts";
import type { MethodName, RequestOf, ResponseOf } from "./methods.ts";
import type { ReadOptions, WriteOptions } from "./options.ts";

/** Bytes that flow while they are made: snapshots in and out. */
export interface ByteFlow {
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Calls with a body too large for one frame. */
export interface Streams {
  /** The whole state as a snapshot archive. */
  "Snapshot.Save": {
    readonly request: { readonly options: ReadOptions };
    readonly response: ByteFlow & { readonly meta: { readonly index: number; readonly lastContactMs: number; readonly knownLeader: boolean } };
  };
  "Snapshot.Restore": { readonly request: { readonly options: WriteOptions; readonly body: AsyncIterable<Uint8Array> }; readonly response: undefined };
}

/**
 * Whoever answers methods: the server in this process, or servers elsewhere by RPC. All errors are `KvorumError`s.
 * `cancelled` stops a wait early: it is called with a function to be called when the client has gone.
 */
export interface Backend {
  /**
   * Gives what this backend can answer by itself at once, or as soon as it changes, and all else as a promise. It throws at once or rejects: `await` knows no
   * difference. Who wraps a backend hands on what it gets, without a promise around it (`after`, `noting`), or reads become slow.
   */
  call<M extends MethodName>(method: M, request: RequestOf<M>, onCancel?: (cancel: () => void) => void): Soon<ResponseOf<M>>;
  saveSnapshot(request: Streams["Snapshot.Save"]["request"]): Promise<Streams["Snapshot.Save"]["response"]>;
  restoreSnapshot(request: Streams["Snapshot.Restore"]["request"]): Promise<void>;
}
