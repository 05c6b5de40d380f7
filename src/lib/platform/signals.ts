import type { Signals, StopSignal } from "./interfaces.ts";

const STOP_SIGNALS: readonly StopSignal[] = ["SIGINT", "SIGTERM", "SIGHUP"];

/** This process's signals. Default handling is restored when the last listener is removed. */
export const processSignals: Signals = {
  onSignal(listener) {
    const handlers = STOP_SIGNALS.map((signal) => ({ signal, run: () => listener(signal) }));
    for (const { signal, run } of handlers) process.on(signal, run);
    return {
      [Symbol.dispose]() {
        for (const { signal, run } of handlers) process.off(signal, run);
      },
    };
  },
};
