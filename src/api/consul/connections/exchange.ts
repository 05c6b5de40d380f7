/** One request and its response, on either path. */
export interface Exchange {
  /** Reads the bytes at the start of `input` that belong to this request, and returns their count. */
  read?(input: Buffer): number;
  /** Reports that the client has closed its sending side, and that all input has been read. */
  endInput?(): void;
  /** Returns the next byte that can be sent ahead of the response. See `half-open.ts`. */
  takeProbeByte(): string | undefined;
  /** Reports that the connection has closed. */
  abort?(): void;
}
