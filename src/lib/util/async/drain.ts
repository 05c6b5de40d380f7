interface Emitter {
  on(event: string, listener: () => void): unknown;
  off(event: string, listener: () => void): unknown;
}

/** Waits until `stream` emits `drain` or `owner` emits `close`, and then removes both listeners. */
export function waitForDrain(stream: Emitter, owner: Emitter = stream): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      stream.off("drain", done);
      owner.off("close", done);
      resolve();
    };
    stream.on("drain", done);
    owner.on("close", done);
  });
}
