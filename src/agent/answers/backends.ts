// Connects the store of answers to the calls that pass through an agent.
import { observeOutcome } from "../../lib/util/async/maybe-async.ts";
import {
  type Answer,
  type FetchedAnswer,
  getPageFormat,
  interceptCalls,
  isListMethod,
  isPagedMethod,
  type ListRequest,
  type MethodName,
  type MethodRequest,
  type PagedMethodName,
  type Question,
  type ReadOptions,
  type ReadResponse,
  RPC_METHODS,
  type RpcBackend,
} from "../../model/index.ts";
import { copyResponse, isSingleUse, KeptPages } from "./lists/kept-pages.ts";
import type { AnswerStore } from "./store.ts";

type Response = ReadResponse<unknown>;
type Read = MethodRequest<PagedMethodName> & { readonly options: ReadOptions };

/** Tells the store about the agent's own writes, before their callers learn of them. */
export function reportOwnChanges(backend: RpcBackend, store: AnswerStore): RpcBackend {
  const observer = { done: () => store.recordOwnChange(), failed: () => {} };
  return {
    call: (method, request, onCancel) =>
      changesAnswers(method, request)
        ? observeOutcome(() => backend.call(method, request, onCancel), observer)
        : backend.call(method, request, onCancel),
    saveSnapshot: (request, onCancel) => backend.saveSnapshot(request, onCancel),
    async restoreSnapshot(request, onCancel) {
      const response = await backend.restoreSnapshot(request, onCancel);
      store.recordOwnChange();
      return response;
    },
  };
}

function changesAnswers(method: MethodName, request: object): boolean {
  if (RPC_METHODS[method].answers !== "changed") return false;
  const { ops } = request as Partial<MethodRequest<"Txn.Apply">>;
  return ops === undefined || ops.some(({ kind }) => kind !== "kv");
}

/**
 * Reads the lists of the servers through the store, which asks only for differences, and shares
 * blocking queries. It skips a read if `isLocal` says that the agent's own state serves it.
 */
export function followLists(
  backend: RpcBackend,
  store: AnswerStore,
  isLocal: (options: ReadOptions) => boolean = () => false,
): RpcBackend {
  return interceptCalls(backend, (method, request, onCancel) => {
    if (!isListMethod(method) || isLocal((request as ListRequest).options))
      return backend.call(method, request, onCancel);
    // The casts are safe because the request and the response belong to the method.
    return store.readList({ backend, method, request: request as ListRequest, onCancel }) as never;
  });
}

/** Serves the stale reads of the catalog and of health from the store. Each must have its token. */
export function serveKeptAnswers(backend: RpcBackend, store: AnswerStore): RpcBackend {
  return interceptCalls(backend, (method, request, onCancel) => {
    if (RPC_METHODS[method].answers !== "kept" || !isPagedMethod(method))
      return backend.call(method, request, onCancel);
    const { consistency, minIndex, datacenter } = (request as Read).options;
    if (consistency !== "stale" || minIndex > 0 || datacenter !== "")
      return backend.call(method, request, onCancel);
    // The casts are safe because all kept methods are reads, and the key includes the method.
    const question = createQuestion(backend, method, request as Read, onCancel);
    const kept = store.find(question);
    return (kept ? toResponse(kept) : store.refresh(question).then(toResponse)) as never;
  });
}

function createQuestion(
  backend: RpcBackend,
  method: PagedMethodName,
  request: Read,
  onCancel: ((cancel: () => void) => void) | undefined,
): Question<Response> {
  const { token, filter, acceptsPages, maxStaleMs = Number.POSITIVE_INFINITY } = request.options;
  return {
    asker: "http",
    key: method + JSON.stringify({ ...request, options: [filter, acceptsPages] }),
    token,
    maxStaleMs,
    reuseMs: 0,
    async fetch(tracking) {
      const tracked = { ...request, options: { ...request.options, tracking } };
      const response = (await backend.call(method, tracked, onCancel)) as Response;
      return toFetchedResponse(method, response);
    },
  };
}

function toFetchedResponse(method: PagedMethodName, response: Response): FetchedAnswer<Response> {
  const { value, meta, more } = response;
  const rows = value === undefined ? 0 : getPageFormat(method).countRows(value);
  const bytes = more instanceof KeptPages ? more.bytes : undefined;
  return { value: response, rows, bytes, meta, isSingleUse: isSingleUse(response) };
}

/** Returns the response with its age, which `X-Consul-LastContact` reports. */
function toResponse({ value, stalenessMs, watch }: Answer<Response>): Response {
  const response = copyResponse(value);
  if (watch === undefined) return response;
  const meta = { ...response.meta, knownLeader: true, lastContactMs: Math.floor(stalenessMs) };
  return response.more ? { ...response, meta } : { value: response.value, meta };
}
