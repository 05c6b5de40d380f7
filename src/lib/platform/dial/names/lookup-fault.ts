const WORDS = { unknown: "no such host", refused: "server misbehaving", late: "i/o timeout" } as const;

/** Why a name has no address, in Go's words. */
export class LookupFault extends Error {
  override readonly name = "LookupFault";
  readonly code: string;

  /** `server`: whom it was asked of; `undefined`: nobody. */
  constructor(why: keyof typeof WORDS, host: string, server?: string, cause?: unknown) {
    super(`lookup ${host}${server === undefined ? "" : ` on ${server}`}: ${WORDS[why]}`, { cause });
    this.code = why === "unknown" ? "ENOTFOUND" : "EAI_AGAIN";
  }
}
