import { sleep } from "../../../test/support/until.ts";

const TRIES = 240;
const PAUSE_MS = 500;

/**
 * As agents do it: between two leaders, and while a server is busy, they ask again. Rejects as the
 * last attempt does.
 */
export async function insist<T>(ask: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await ask();
    } catch (error) {
      if (tries === TRIES) throw error;
      await sleep(PAUSE_MS);
    }
  }
}
