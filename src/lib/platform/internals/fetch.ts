// Extends the global `fetch` through the hooks of undici, which implements it.
import { subscribe } from "node:diagnostics_channel";

interface DispatchRequest {
  readonly origin: string;
  readonly headers: Readonly<Record<string, string>>;
}

interface Dispatcher {
  dispatch(request: DispatchRequest, handler: object): boolean;
}

interface ConnectErrorMessage {
  readonly error: object;
  readonly connectParams: { readonly host: string };
}

let unreachedHosts: WeakMap<object, string> | undefined;

/** Starts to record the errors for `getUnreachedHost`. Further calls have no effect. */
export function trackConnectErrors(): void {
  if (unreachedHosts !== undefined) return;
  unreachedHosts = new WeakMap();
  subscribe("undici:client:connectError", (message) => {
    const { error, connectParams } = message as ConnectErrorMessage;
    unreachedHosts?.set(Object(error), connectParams.host);
  });
}

/** Returns the URL's `host` if a `fetch` failed with this cause before its handshake had ended. */
export function getUnreachedHost(cause: object): string | undefined {
  return unreachedHosts?.get(cause);
}

/**
 * Like `fetch`, but puts `name` in the `Host` header, which also makes it the name for SNI and for
 * the certificate. A redirect to another origin uses that origin's name.
 */
export function fetchWithHostName(url: string, name: string, init: RequestInit): Promise<Response> {
  const { origin, port } = new URL(url);
  const host = port === "" || /:\d+$/.test(name) ? name : `${name}:${port}`;
  const dispatcher: Dispatcher = {
    dispatch(request, handler) {
      const next = (init.dispatcher as Dispatcher | undefined) ?? getGlobalDispatcher(handler);
      const headers = request.origin === origin ? { ...request.headers, host } : request.headers;
      return next.dispatch({ ...request, headers }, handler);
    },
  };
  return fetch(url, { ...init, dispatcher } as RequestInit);
}

/** Returns the process's dispatcher for the version of the interface that a handler implements. */
function getGlobalDispatcher(handler: object): Dispatcher {
  const version = "onConnect" in handler ? 1 : 2;
  return Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${version}`));
}
