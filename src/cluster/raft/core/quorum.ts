/** Returns the quorum size for `voters` voters. */
export function getQuorumSize(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

/**
 * Returns the largest number that a majority of the values equal or exceed. For match indexes, this
 * is the highest index stored on a quorum (Raft paper §5.3). Uses only the first `count` values and
 * sorts them in place. Returns 0 if `count` is 0.
 */
export function computeQuorumValue(values: number[], count: number): number {
  for (let at = 1; at < count; at++) {
    const value = values[at] as number;
    let to = at;
    for (; to > 0 && (values[to - 1] as number) < value; to--)
      values[to] = values[to - 1] as number;
    values[to] = value;
  }
  return count === 0 ? 0 : (values[getQuorumSize(count) - 1] as number);
}

/** The state of an election. `lost` means that a majority is no longer possible. */
export type VoteResult = "won" | "lost" | "open";

/**
 * Returns the election result from the granted and refused votes. Pending voters are in neither
 * count.
 */
export function tallyVotes(voters: number, granted: number, refused: number): VoteResult {
  if (granted >= getQuorumSize(voters)) return "won";
  return refused > voters - getQuorumSize(voters) ? "lost" : "open";
}
