const CLASS = /\[\^?\]?(?:\[:\w+:\]|\\.|[^\]\\])*\]/y;
const REPEAT = /\{(\d+)(?:,(\d*))?\}/y;

/**
 * Estimates the compiled size of a regular expression in steps. Counted repetitions are expanded,
 * so a short pattern can produce a huge program.
 */
export function estimatePatternSize(pattern: string): number {
  const outerSizes: number[] = [];
  let size = 0;
  /** Size of the last term, which a following repetition multiplies. */
  let last = 0;
  for (let at = 0; at < pattern.length; ) {
    const char = pattern[at];
    const repeat = char === "{" ? matchAt(REPEAT, pattern, at) : undefined;
    const chars = char === "[" ? matchAt(CLASS, pattern, at) : undefined;
    // An unterminated class makes the pattern invalid.
    if (char === "[" && chars === undefined) return size;
    at += repeat?.[0].length ?? chars?.[0].length ?? (char === "\\" ? 2 : 1);
    if (repeat !== undefined) {
      const times = Math.max(1, Number(repeat[2] || repeat[1]));
      size += last * (times - 1);
      last *= times;
    } else if (char === "(") {
      outerSizes.push(size);
      size = 0;
    } else {
      last = char === ")" ? size + 2 : 1;
      size = char === ")" ? (outerSizes.pop() ?? 0) + last : size + 1;
    }
  }
  return size;
}

function matchAt(expression: RegExp, text: string, at: number): RegExpExecArray | undefined {
  expression.lastIndex = at;
  return expression.exec(text) ?? undefined;
}
