import { sleep } from "../../../test/support/until.ts";

const TRIES = 240;
const PAUSE_MS = 500;

/** Retries a request through elections and overload, as agents do. Rejects with the last error. */
export async function retryRequest<T>(request: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await request();
    } catch (error) {
      if (tries === TRIES) throw error;
      await sleep(PAUSE_MS);
    }
  }
}
