/** Returns whether one Engine API version, such as `1.9`, is older than another, such as `1.41`. */
export function isOlderApiVersion(one: string, other: string): boolean {
  const ours = one.split(".").map(Number);
  const theirs = other.split(".").map(Number);
  for (let at = 0; at < Math.max(ours.length, theirs.length); at++) {
    const difference = (ours[at] ?? 0) - (theirs[at] ?? 0);
    if (difference !== 0) return difference < 0;
  }
  return false;
}
