import { KvorumError } from "../../lib/util/errors.ts";

/** Thrown when stored data is damaged. The message names the file and explains how to recover. */
export class CorruptError extends KvorumError {
  override readonly name = "CorruptError";
  /** The file and its problem, without the remedy. */
  readonly damage: string;

  constructor(path: string, problem: string, options?: { readonly cause?: unknown }) {
    super(
      "corrupt",
      `Cannot use "${path}": ${problem}. Run \`kvorum recover\` on this server. ` +
        "Never put back an older copy of the directory, which can lose acknowledged writes",
      options,
    );
    this.damage = `"${path}": ${problem}`;
  }
}
