import type { Clock } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";

/** Interval at which an open stream checks that its ACL token still allows it. */
const STREAM_ACCESS_CHECK_INTERVAL_MS = 1_000;

/**
 * Repeats `checkAccess` until the result is disposed of, and calls `onDenied` once it rejects with
 * code `permission-denied`. Other errors are ignored, because logs and shells are needed most when
 * the servers are unreachable.
 */
export function watchStreamAccess(
  clock: Clock,
  checkAccess: () => Promise<void>,
  onDenied: () => void,
): Disposable {
  let isOpen = true;
  const check = async (): Promise<void> => {
    try {
      await checkAccess();
    } catch (error) {
      crashOnBug(error);
      const isDenied = error instanceof KvorumError && error.code === "permission-denied";
      if (isDenied && isOpen) return onDenied();
    }
    if (isOpen) timer = clock.after(STREAM_ACCESS_CHECK_INTERVAL_MS, () => void check());
  };
  let timer = clock.after(STREAM_ACCESS_CHECK_INTERVAL_MS, () => void check());
  return {
    [Symbol.dispose]: () => {
      isOpen = false;
      timer[Symbol.dispose]();
    },
  };
}
