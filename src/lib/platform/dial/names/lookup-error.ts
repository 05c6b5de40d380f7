const MESSAGES = {
  unknown: "no such host",
  refused: "server misbehaving",
  late: "i/o timeout",
} as const;

/** A failed host name lookup. The message matches Go's. */
export class LookupError extends Error {
  override readonly name = "LookupError";
  readonly code: string;

  /** `server` is the name server that was queried, if any. */
  constructor(reason: keyof typeof MESSAGES, host: string, server?: string, cause?: unknown) {
    super(`lookup ${host}${server === undefined ? "" : ` on ${server}`}: ${MESSAGES[reason]}`, {
      cause,
    });
    this.code = reason === "unknown" ? "ENOTFOUND" : "EAI_AGAIN";
  }
}
