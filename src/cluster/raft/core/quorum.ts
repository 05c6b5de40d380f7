/** Returns the quorum size for `voters` voters. */
export function majority(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/**
 * Returns the largest value reached by a majority of the first `count` values, or 0 if `count` is
 * 0. For match indexes, this is the quorum index (Raft paper §5.3). Sorts `values` in place.
 */
export function quorumValue(values: number[], count: number): number {
  for (let at = 1; at < count; at++) {
    const value = values[at] as number;
    let to = at;
    for (; to > 0 && (values[to - 1] as number) < value; to--)
      values[to] = values[to - 1] as number;
    values[to] = value;
  }
  return count === 0 ? 0 : (values[majority(count) - 1] as number);
}

/** The state of an election. `lost` means that a majority is no longer possible. */
export type VoteResult = "won" | "lost" | "open";

/**
 * Returns the election result from the granted and refused votes. Pending voters are in neither
 * count.
 */
export function tallyVotes(voters: number, granted: number, refused: number): VoteResult {
  if (granted >= majority(voters)) return "won";
  return refused > voters - majority(voters) ? "lost" : "open";
}
