// `process.on` accepts only signals that have a name. libuv handles any number, so a private event
// loop receives the real-time signals, and Node's loop runs it whenever it has work.
import type { NativeCalls } from "./native-calls.ts";

/** SIGRTMIN to SIGRTMAX on Linux. The C library reserves 32 and 33. */
export const REALTIME_SIGNALS: readonly number[] = Array.from({ length: 31 }, (_, at) => 34 + at);

const UV_SIGNAL = 16;
const UV_RUN_NOWAIT = 2;

/** Calls `listener` for each real-time signal, which would otherwise end this process. */
export function onRealtimeSignal(
  calls: NativeCalls,
  listener: (signal: number) => void,
): Disposable {
  const loop = calls.memory(calls.getLoopSize());
  loop.bytes.fill(0);
  if (calls.initLoop(loop.address) !== 0) return { [Symbol.dispose]: () => loop.free() };
  const callback = calls.createSignalCallback(listener);
  const handles = REALTIME_SIGNALS.map((signal) => {
    const handle = calls.memory(calls.getHandleSize(UV_SIGNAL));
    calls.initSignal(loop.address, handle.address);
    calls.startSignal(handle.address, callback.address, signal);
    return handle;
  });
  const runLoop = (): number => calls.runLoop(loop.address, UV_RUN_NOWAIT);
  runLoop(); // The loop's descriptor reports signals only after its first run.
  const poll = calls.whenReadable(calls.getLoopDescriptor(loop.address), runLoop);
  return {
    [Symbol.dispose]() {
      poll.close();
      for (const handle of handles) calls.closeHandle(handle.address, null);
      // A handle closes only after its pending signals have been read.
      while (calls.closeLoop(loop.address) !== 0) runLoop();
      for (const memory of [loop, ...handles]) memory.free();
      callback[Symbol.dispose]();
    },
  };
}
