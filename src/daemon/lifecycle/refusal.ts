import type { EngineResponse } from "../../model/index.ts";

/** A request that is answered with a refusal, in Docker's words. */
export class Refusal extends Error {
  override readonly name = "Refusal";
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Answers with what `run` gives, or with the refusal that it throws. Other errors pass. */
export async function answered(run: () => Promise<EngineResponse>): Promise<EngineResponse> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return { status: error.status, body: { message: error.message } };
  }
}
