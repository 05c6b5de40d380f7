import { ELECTION_TOKEN_SHARES, RESERVE_SHARES } from "./limits.ts";

/**
 * Divides the last part of the reserve for elections among ACL tokens, so that one token's sessions
 * and locks cannot stop the elections of the others. A new leader starts counting again.
 */
export class ElectionShare {
  /** The bytes that each token has added to the divided part since it was last empty. */
  readonly #addedBytes = new Map<string, number>();

  /**
   * Records a write that fits in the reserve, unless it exceeds its token's share. `usedBytes` is
   * the use of the reserve before the write.
   */
  trySpend(
    token: string,
    bytes: number,
    { usedBytes, reserveBytes }: { readonly usedBytes: number; readonly reserveBytes: number },
  ): boolean {
    const { divided, perToken } = ELECTION_TOKEN_SHARES;
    const commonBytes = reserveBytes * (RESERVE_SHARES.election - divided);
    if (usedBytes + bytes <= commonBytes) {
      this.#addedBytes.clear();
      return true;
    }
    const addedBytes = this.#addedBytes.get(token) ?? 0;
    if (addedBytes >= reserveBytes * perToken) return false;
    this.#addedBytes.set(token, addedBytes + bytes);
    return true;
  }
}
