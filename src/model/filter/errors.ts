/** An invalid filter expression. The message matches Consul 1.8.7 because clients display it. */
export class FilterError extends Error {
  override readonly name: string = "FilterError";

  constructor(reason: string) {
    super(`Failed to create boolean expression evaluator: ${reason}`);
  }
}

/** A filter expression that cannot be parsed, regardless of the row type. */
export class FilterSyntaxError extends FilterError {}
