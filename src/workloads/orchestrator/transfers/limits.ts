/** A transfer fails if one of its nodes sends no report for this long. It outlasts an election. */
export const TRANSFER_SILENCE_TIMEOUT_MS = 30_000;
