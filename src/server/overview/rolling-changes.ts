/**
 * How long notifications wait after a step of a rolling change. An operator or a deployment tool
 * that takes the servers one at a time starts on the next one well within this time.
 */
export const ROLLING_CHANGE_GRACE_MS = 10 * 60_000;
