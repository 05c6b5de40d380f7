import type { MethodName, MethodRequest, RpcBackend } from "../../../model/index.ts";

/** Wraps a backend to add a default token to requests that have none. */
export function withDefaultToken(backend: RpcBackend, token: () => string): RpcBackend {
  return {
    call: (method, request, onCancel) =>
      backend.call(method, applyDefaultToken(request, token()), onCancel),
    saveSnapshot: (request, onCancel) =>
      backend.saveSnapshot(applyDefaultToken(request, token()), onCancel),
    restoreSnapshot: (request, onCancel) =>
      backend.restoreSnapshot(applyDefaultToken(request, token()), onCancel),
  };
}

function applyDefaultToken<
  R extends MethodRequest<MethodName> | { readonly options: { readonly token: string } },
>(request: R, token: string): R {
  if (token === "" || !("options" in request) || request.options.token !== "") return request;
  return { ...request, options: { ...request.options, token } };
}
