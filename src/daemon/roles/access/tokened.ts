import type { Backend, MethodName, RequestOf } from "../../../model/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import { OwnTokens } from "./tokens.ts";

/** A backend that shows this token wherever a request carries none. */
export function withToken(backend: Backend, token: () => string): Backend {
  return {
    call: (method, request, onCancel) => backend.call(method, tokened(request, token()), onCancel),
    saveSnapshot: (request) => backend.saveSnapshot(tokened(request, token())),
    restoreSnapshot: (request) => backend.restoreSnapshot(tokened(request, token())),
  };
}

export function tokened<R extends RequestOf<MethodName> | { readonly options: { readonly token: string } }>(request: R, token: string): R {
  if (token === "" || !("options" in request) || request.options.token !== "") return request;
  return { ...request, options: { ...request.options, token } };
}

/** The agent's own tokens, and the way to the servers on which it shows them. */
export function ownTokenOn({ access }: RuntimeConfig, backend: Backend): { readonly tokens: OwnTokens; readonly ownBackend: Backend } {
  const tokens = new OwnTokens(access.tokens);
  return { tokens, ownBackend: access.enabled ? withToken(backend, () => tokens.forAgent) : backend };
}
