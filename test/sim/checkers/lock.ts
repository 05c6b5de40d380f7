import type { Model } from "./linearizable.ts";

/** Calls on a key used as a lock. `result` is `undefined` if the outcome is unknown. */
export type LockCall =
  | { readonly kind: "acquire"; readonly session: string; readonly result: boolean | undefined }
  | { readonly kind: "release"; readonly session: string; readonly result: boolean | undefined }
  /** The session was destroyed or expired. */
  | { readonly kind: "end"; readonly session: string }
  | { readonly kind: "get"; readonly holder: string };

interface LockState {
  /** The session that holds the lock, or an empty string if the lock is free. */
  readonly holder: string;
}

/**
 * Models mutual exclusion. An `acquire` may fail on a free lock (lock-delay), but never succeeds
 * for a second holder.
 */
export const LOCK: Model<LockState, LockCall> = {
  initial: { holder: "" },
  step(state, call) {
    const { holder } = state;
    switch (call.kind) {
      case "acquire": {
        if (call.result === false) return state;
        if (holder === "" || holder === call.session) return { holder: call.session };
        return call.result === undefined ? state : undefined;
      }
      case "release": {
        if (call.result !== undefined && call.result !== (holder === call.session))
          return undefined;
        return holder === call.session ? { holder: "" } : state;
      }
      case "end":
        return holder === call.session ? { holder: "" } : state;
      case "get":
        return holder === call.holder ? state : undefined;
    }
  },
  isRead: (call) => call.kind === "get" || (call.kind !== "end" && call.result === false),
  keyOf: (state) => state.holder,
};
