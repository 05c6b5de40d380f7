const CLASS = /\[\^?\]?(?:\[:\w+:\]|\\.|[^\]\\])*\]/y;
const REPEAT = /\{(\d+)(?:,(\d*))?\}/y;

/** About how many steps a regular expression is compiled to: counted repeats are written out, so that a short text can become a huge program. */
export function patternSize(pattern: string): number {
  const around: number[] = [];
  let size = 0;
  /** Of what a repeat would repeat. */
  let last = 0;
  for (let at = 0; at < pattern.length; ) {
    const char = pattern[at];
    const repeat = char === "{" ? matchAt(REPEAT, pattern, at) : undefined;
    const chars = char === "[" ? matchAt(CLASS, pattern, at) : undefined;
    if (char === "[" && chars === undefined) return size; // it has no end, so this is no expression
    at += repeat?.[0].length ?? chars?.[0].length ?? (char === "\\" ? 2 : 1);
    if (repeat !== undefined) {
      const times = Math.max(1, Number(repeat[2] || repeat[1]));
      size += last * (times - 1);
      last *= times;
    } else if (char === "(") {
      around.push(size);
      size = 0;
    } else {
      last = char === ")" ? size + 2 : 1;
      size = char === ")" ? (around.pop() ?? 0) + last : size + 1;
    }
  }
  return size;
}

function matchAt(expression: RegExp, text: string, at: number): RegExpExecArray | undefined {
  expression.lastIndex = at;
  return expression.exec(text) ?? undefined;
}
