import { type ErrorCode, getErrorMessage, KvorumError } from "../lib/util/errors.ts";
import { type Explanation, quote } from "./explanations.ts";

/** An error whose message is stored with its code. */
export class ExplainedError extends KvorumError {
  readonly explanation: Explanation;

  constructor(code: ErrorCode, explanation: Explanation, options?: ErrorOptions) {
    super(code, explanation.Text, options);
    this.explanation = explanation;
  }
}

export function explainError(error: unknown): Explanation {
  return error instanceof ExplainedError ? error.explanation : quote(getErrorMessage(error));
}
