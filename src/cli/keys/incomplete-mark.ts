// An empty export has one extra entry, which prevents a prune. Unlike a comment, an entry fits
// every form of export, and survives an edit with a tool such as jq.
import type { KeyTree } from "./tree.ts";

export const INCOMPLETE_MARK_TITLE = "incomplete-export";
/**
 * The control character makes the name invalid as a key. No exported key can therefore have it, and
 * the releases that do not know the mark refuse the whole source.
 */
const MARK_NAME = `${INCOMPLETE_MARK_TITLE}\u007f`;

export function addIncompleteMark(tree: KeyTree, reason: string): KeyTree {
  return new Map([[MARK_NAME, Buffer.from(reason)], ...tree]);
}

/** Returns the keys of a source. A source that combines exports can have a mark in any folder. */
export function removeIncompleteMarks(tree: KeyTree): KeyTree {
  return new Map([...tree].filter(([path]) => !isIncompleteMark(path)));
}

export function isIncompleteMark(path: string): boolean {
  return path.endsWith(MARK_NAME);
}
