import type { OsSignalSource, StopSignal } from "../lib/platform/index.ts";

/**
 * Remembers a stop signal that arrives during startup, and replays it to each startup step that
 * subscribes later. Without this, a signal between two steps would be lost.
 */
export class StartupSignalBuffer implements OsSignalSource {
  readonly #source: OsSignalSource;
  #pending: StopSignal | undefined;
  #isStarting = true;

  /** Calls `onStop` for the first stop signal, whenever it arrives. */
  constructor(source: OsSignalSource, onStop: () => void) {
    this.#source = source;
    const subscription = source.onSignal((signal) => {
      if (signal === "SIGHUP") return;
      // Unsubscribe, so that a second signal terminates the process if there is no other listener.
      subscription[Symbol.dispose]();
      this.#pending = signal;
      onStop();
    });
  }

  onSignal(listener: (signal: StopSignal) => void): Disposable {
    const subscription = this.#source.onSignal(listener);
    let missed = this.#isStarting ? this.#pending : undefined;
    queueMicrotask(() => {
      if (missed !== undefined) listener(missed);
    });
    return {
      [Symbol.dispose]() {
        missed = undefined;
        subscription[Symbol.dispose]();
      },
    };
  }

  /** Stops replaying signals. From now on, the running agent handles them itself. */
  markStarted(): void {
    this.#isStarting = false;
  }
}
