import type { EngineResponse } from "../../model/workload/index.ts";

/** A rejected Engine API request, with its HTTP status and Docker's error message. */
export class SwarmRequestError extends Error {
  override readonly name = "SwarmRequestError";
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/**
 * Returns the result of `run`, converting a `SwarmRequestError` to an error response. Other errors
 * propagate.
 */
export async function convertSwarmErrorsToResponse(
  run: () => Promise<EngineResponse>,
): Promise<EngineResponse> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof SwarmRequestError)) throw error;
    return { status: error.status, body: { message: error.message } };
  }
}
