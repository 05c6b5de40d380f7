/** The key under which a server notes the sending agent in the options. It is never encoded. */
export const SENDING_AGENT = Symbol("sending agent");

interface CallerOptions {
  readonly token?: string;
  readonly [SENDING_AGENT]?: string;
}

/** Identifies an RPC request's caller in a `FairQueue`: its token, or else the sending agent. */
export function getCaller(request: object): string {
  const { options } = request as { readonly options?: CallerOptions };
  return options?.token || (options?.[SENDING_AGENT] ?? "");
}
