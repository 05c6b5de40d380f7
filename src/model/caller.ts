/** The key under which a server notes the sending agent in the options. It is never encoded. */
export const SENDING_AGENT = Symbol("sending agent");

/**
 * A read option that bypasses the server's read cache, for a caller that caches results itself. It
 * is never encoded, so only a server in the caller's process sees it.
 */
export const HAS_OWN_CACHE = Symbol("has own cache");

export interface CallerOptions {
  readonly token?: string;
  readonly [SENDING_AGENT]?: string;
  readonly [HAS_OWN_CACHE]?: boolean;
}

/** Identifies an RPC request's caller in a `FairQueue`: its token, or else the sending agent. */
export function getCaller(request: object): string {
  const { options } = request as { readonly options?: CallerOptions };
  return options?.token || (options?.[SENDING_AGENT] ?? "");
}
