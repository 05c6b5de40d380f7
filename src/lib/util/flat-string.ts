/** V8 copies substrings shorter than this instead of slicing them. */
const MIN_SLICE_LENGTH = 13;

/**
 * Copies a string into its own allocation. A substring from a decoder is a V8 slice that keeps the
 * whole message alive. Comparing slices with `<` also takes a slow path, and a tree lookup makes
 * about 20 comparisons.
 */
export function flatString<Text extends string>(text: Text): Text {
  return text.length < MIN_SLICE_LENGTH ? text : ([text.charAt(0), text.slice(1)].join("") as Text);
}
