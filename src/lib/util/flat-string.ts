/** V8 copies shorter substrings by itself. */
const SLICED_FROM = 13;

/**
 * The same text in memory of its own. A string that a decoder has cut out of a message is a view into all of that message: it keeps the message alive, and `<` on
 * it leaves compiled code each time, which a tree does some twenty times for a key.
 */
export function flatString<Text extends string>(text: Text): Text {
  return text.length < SLICED_FROM ? text : ([text.charAt(0), text.slice(1)].join("") as Text);
}
