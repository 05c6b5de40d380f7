import { type Clock, Deadline } from "../../../lib/platform/index.ts";
import { onAbort } from "../../../lib/util/async/abort.ts";
import { asPromise } from "../../../lib/util/async/maybe-async.ts";
import {
  type MethodName,
  type MethodRequest,
  type MethodResponse,
  type ReadOptions,
  RPC_METHODS,
  RPC_TIMEOUT_MS,
  type RpcBackend,
  WAIT_TIMEOUT_FACTOR,
} from "../../../model/index.ts";
import type { GatedRequest, RequestGate } from "../cutover/gate.ts";
import { callConsul, createNotRelayedError, isTranslated } from "./consul-calls.ts";
import { DEFAULT_WAIT_MS } from "./limits.ts";
import type { StoreApi } from "./store-api.ts";

type OnCancel = (cancel: () => void) => void;

export interface GatedBackendOptions {
  readonly gate: RequestGate;
  readonly kvorum: RpcBackend;
  readonly consul: StoreApi;
  readonly migrationToken: string;
  readonly clock: Clock;
}

/** Returns a backend that sends each RPC through the gate to the active store. */
export function createGatedBackend(options: GatedBackendOptions): RpcBackend {
  const { gate, kvorum } = options;
  const run = <T>(
    kind: GatedRequest<T>["kind"],
    onCancel: OnCancel | undefined,
    toKvorum: (onCancel: OnCancel) => Promise<T>,
    toConsul: (signal: AbortSignal) => Promise<T> = () => Promise.reject(createNotRelayedError()),
  ): Promise<T> =>
    gate.run({
      kind,
      isNested: true,
      signal: toAbortSignal(onCancel),
      send: (store, signal) =>
        store === "consul" ? toConsul(signal) : toKvorum((cancel) => onAbort(signal, cancel)),
    });
  return {
    call: (method, request, onCancel) =>
      // Until the migration ends, any write may go to Consul, which ignores idempotency keys.
      method === "Status.WriteMark"
        ? Promise.resolve(undefined as never)
        : run(
            classify(method, request),
            onCancel,
            (cancel) => asPromise(() => kvorum.call(method, request, cancel)),
            (signal) => callWithTimeout(options, method, request, signal),
          ),
    saveSnapshot: (request, onCancel) =>
      run("lookup", onCancel, (cancel) => kvorum.saveSnapshot(request, cancel)),
    restoreSnapshot: (request, onCancel) =>
      run("write", onCancel, () => kvorum.restoreSnapshot(request, onCancel)),
  };
}

export function toAbortSignal(onCancel: OnCancel | undefined): AbortSignal {
  const controller = new AbortController();
  onCancel?.(() => controller.abort());
  return controller.signal;
}

function classify(method: MethodName, request: object): GatedRequest<unknown>["kind"] {
  const { isDrained, isReadOnly } = RPC_METHODS[method];
  if (isDrained) return "write";
  // DNS and the agent's own routes depend on the translated reads, and must keep responding.
  const mayBeStale = isTranslated(method) || getReadOptions(request).consistency === "stale";
  return isReadOnly && mayBeStale ? "lookup" : "read";
}

async function callWithTimeout<M extends MethodName>(
  { consul: api, migrationToken, clock }: GatedBackendOptions,
  method: M,
  request: MethodRequest<M>,
  parent: AbortSignal,
): Promise<MethodResponse<M>> {
  const { minIndex, maxWaitMs } = getReadOptions(request);
  const waitMs = minIndex ? maxWaitMs || DEFAULT_WAIT_MS : 0;
  using deadline = new Deadline(clock, RPC_TIMEOUT_MS + WAIT_TIMEOUT_FACTOR * waitMs, parent);
  const context = { api, migrationToken, signal: deadline.signal };
  return await callConsul(context, method, request);
}

function getReadOptions(request: object): Partial<ReadOptions> {
  return (request as { readonly options?: Partial<ReadOptions> }).options ?? {};
}
