import { loadSystemCalls, type SystemCalls } from "../system-calls.ts";

/** The functions of the C library and of Node's libuv that this directory calls. */
const PROTOTYPES = {
  spawn: "int posix_spawn(void *, const void *, void *, void *, void *, void *)",
  initAttributes: "int posix_spawnattr_init(void *)",
  setFlags: "int posix_spawnattr_setflags(void *, short)",
  setDefaultSignals: "int posix_spawnattr_setsigdefault(void *, const void *)",
  setSignalMask: "int posix_spawnattr_setsigmask(void *, const void *)",
  initActions: "int posix_spawn_file_actions_init(void *)",
  addOpen: "int posix_spawn_file_actions_addopen(void *, int, const void *, int, int)",
  destroyActions: "int posix_spawn_file_actions_destroy(void *)",
  waitpid: "int waitpid(int, void *, int)",
  sigaction: "int sigaction(int, const void *, void *)",
  getrlimit: "int getrlimit(int, void *)",
  setrlimit: "int setrlimit(int, const void *)",
  fcntl: "int fcntl(int, int, int)",
  getLoopSize: "size_t uv_loop_size()",
  getHandleSize: "size_t uv_handle_size(int)",
  initLoop: "int uv_loop_init(void *)",
  getLoopDescriptor: "int uv_backend_fd(void *)",
  runLoop: "int uv_run(void *, int)",
  closeLoop: "int uv_loop_close(void *)",
  initSignal: "int uv_signal_init(void *, void *)",
  startSignal: "int uv_signal_start(void *, void *, int)",
  closeHandle: "void uv_close(void *, void *)",
} as const;

type NativeFunction = (...args: readonly (number | bigint | Uint8Array | null)[]) => number;

export type NativeCalls = Readonly<Record<keyof typeof PROTOTYPES, NativeFunction>> &
  Pick<SystemCalls, "memory" | "whenReadable"> & {
    /** Returns the address of a `uv_signal_cb` that calls `run`. It is valid until its disposal. */
    readonly createSignalCallback: (
      run: (signal: number) => void,
    ) => Disposable & { readonly address: bigint };
  };

let found: Promise<NativeCalls | undefined> | undefined;

/** Loads the bindings. Returns `undefined` wherever `loadSystemCalls` does. */
export function loadNativeCalls(): Promise<NativeCalls | undefined> {
  found ??= load();
  return found;
}

async function load(): Promise<NativeCalls | undefined> {
  const calls = await loadSystemCalls();
  if (calls === undefined) return undefined;
  const { default: koffi } = await import("koffi");
  const library = koffi.load(null);
  const functions = Object.fromEntries(
    Object.entries(PROTOTYPES).map(([name, prototype]) => [name, library.func(prototype)]),
  ) as Record<string, NativeFunction> as Record<keyof typeof PROTOTYPES, NativeFunction>;
  const callbackType = koffi.pointer(koffi.proto("void", ["void *", "int"]));
  return {
    ...functions,
    memory: calls.memory,
    whenReadable: calls.whenReadable,
    createSignalCallback(run) {
      const address = koffi.register((_: unknown, signal: number) => run(signal), callbackType);
      return { address, [Symbol.dispose]: () => koffi.unregister(address) };
    },
  };
}
