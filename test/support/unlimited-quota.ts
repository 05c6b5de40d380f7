import type { StoreQuota } from "../../src/server/quota/quota.ts";

/** A quota that admits every command, for tests that stub the server's context. */
export const UNLIMITED_QUOTA: Pick<StoreQuota, "reserve" | "release"> = {
  reserve: () => 0,
  release: () => undefined,
};
