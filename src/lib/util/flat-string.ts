/** V8 copies substrings shorter than this instead of slicing them. */
const MIN_SLICE_LENGTH = 13;

/**
 * Copies a string into its own allocation. V8 represents a decoded substring as a slice, which
 * keeps the whole message in memory. Slices are also slow to compare with `<`, which matters
 * because a tree lookup makes about 20 comparisons.
 */
export function flattenString<Text extends string>(text: Text): Text {
  return text.length < MIN_SLICE_LENGTH ? text : ([text.charAt(0), text.slice(1)].join("") as Text);
}
