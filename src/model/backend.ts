import type { MaybeAsync } from "../lib/util/async/maybe-async.ts";
import type { MethodName, MethodRequest, MethodResponse, MethodsWith } from "./methods.ts";
import type { ReadMeta, ReadOptions, ReadResponse, WriteOptions } from "./options.ts";
import type { RestoreReport } from "./snapshot-origin.ts";

/** A stream of bytes, used to save and restore snapshots. */
interface ByteChunkStream {
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** The HTTP header with the `fileKey` of a saved snapshot. */
export const SNAPSHOT_KEY_HEADER = "X-Kvorum-File-Key";
/** The HTTP header with the `notes` of a restore, as percent-encoded lines. */
export const RESTORE_NOTES_HEADER = "X-Kvorum-Notes";

interface SnapshotCaller {
  /**
   * Set if the caller is no administrator. It may then neither save nor restore workloads, because
   * their credentials and specs would let it run programs.
   */
  readonly isUnprivileged?: boolean | undefined;
}

/** Streaming RPCs, whose bodies are too large for one frame. */
export interface StreamingRpcMethods {
  /** Returns the entire state as a snapshot archive. */
  "Snapshot.Save": {
    readonly request: SnapshotCaller & {
      readonly options: ReadOptions;
      readonly wantsFileKey?: boolean | undefined;
    };
    readonly response: ByteChunkStream & {
      readonly meta: Pick<ReadMeta, "index" | "lastContactMs" | "knownLeader"> & {
        /** If requested from an encrypted store: a new key for the caller's file, in base64. */
        readonly fileKey?: string;
      };
    };
  };
  "Snapshot.Restore": {
    readonly request: SnapshotCaller & {
      readonly options: WriteOptions;
      readonly body: AsyncIterable<Uint8Array>;
      /** Whether a snapshot of this cluster replaces its ACLs too. */
      readonly restoresAcls?: boolean | undefined;
      /** A random ID, by which the agent can ask for the outcome with `Snapshot.Settle`. */
      readonly id?: string | undefined;
    };
    readonly response: RestoreReport | undefined;
  };
}

/**
 * Handles RPC methods, either in the local server or by forwarding to remote servers. All errors
 * are `KvorumError`s. The backend passes a cancel function to `onCancel`. The caller invokes that
 * function to abort a blocking call when the client disconnects.
 */
export interface RpcBackend {
  /**
   * Calls an RPC method and returns a result that can be awaited. Errors may be thrown
   * synchronously.
   *
   * Local calls avoid native promises for speed. Code that wraps a backend must return the result
   * unchanged, because an extra promise slows down reads.
   */
  call<M extends MethodName>(
    method: M,
    request: MethodRequest<M>,
    onCancel?: (cancel: () => void) => void,
  ): MaybeAsync<MethodResponse<M>>;
  /** After a cancellation, the caller must also stop iterating over the archive. */
  saveSnapshot(
    request: StreamingRpcMethods["Snapshot.Save"]["request"],
    onCancel?: (cancel: () => void) => void,
  ): Promise<StreamingRpcMethods["Snapshot.Save"]["response"]>;
  restoreSnapshot(
    request: StreamingRpcMethods["Snapshot.Restore"]["request"],
    onCancel?: (cancel: () => void) => void,
  ): Promise<StreamingRpcMethods["Snapshot.Restore"]["response"]>;
}

/** Returns a wrapper that handles calls with `call`, and passes snapshots on to `backend`. */
export function interceptCalls(backend: RpcBackend, call: RpcBackend["call"]): RpcBackend {
  return {
    call,
    saveSnapshot: (request, onCancel) => backend.saveSnapshot(request, onCancel),
    restoreSnapshot: (request, onCancel) => backend.restoreSnapshot(request, onCancel),
  };
}

/** The methods that read replicated state and return an index. */
export type ReadMethodName = MethodsWith<{ by: "state" }>;
export type ReadMethodValue<M extends ReadMethodName> =
  MethodResponse<M> extends ReadResponse<infer V> ? V : never;
