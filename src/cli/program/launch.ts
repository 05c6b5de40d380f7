import { constants } from "node:os";
import type { Environment } from "../../api/client/index.ts";
import {
  encodeEnvironment,
  getInheritedState,
  type NativeCalls,
  sendSignal,
  spawnWithInheritedState,
} from "../../lib/platform/index.ts";
import {
  type ChildProcessResult,
  describeExit,
  describeStartFailure,
  startChildProcess,
} from "../child.ts";

/** A program accepts the sockets of systemd only if LISTEN_PID is its own PID. */
const ADOPT_SOCKETS = ["/bin/sh", "-c", 'LISTEN_PID=$$ exec "$@"', "sh"];

interface LaunchRequest {
  readonly words: readonly string[];
  readonly env: Environment;
  readonly input: "inherit" | "none";
  /** The mark of the program's process tree. */
  readonly mark: number;
  /** A signal that gets its default action, even if this process has inherited it as ignored. */
  readonly restoredSignal?: NodeJS.Signals | undefined;
}

export interface LaunchedProgram {
  /** `undefined` if the program did not start. */
  readonly pid: number | undefined;
  readonly ended: Promise<ChildProcessResult>;
  /** Sends a signal to the program alone, unless it has ended. */
  kill(signal: number | NodeJS.Signals): void;
}

/** Starts a program as env(1) does. Without `calls`, it passes on only what Node can express. */
export function launchProgram(
  calls: NativeCalls | undefined,
  request: LaunchRequest,
): LaunchedProgram {
  const hasSockets = request.env["LISTEN_PID"] === String(process.pid);
  const words = hasSockets ? [...ADOPT_SOCKETS, ...request.words] : request.words;
  const { descriptors } = getInheritedState();
  const { pid, ended } =
    calls === undefined
      ? startChildProcess({ ...request, words, shell: false, descriptors })
      : startNatively(calls, { ...request, words });
  let hasEnded = false;
  return {
    pid,
    ended: ended.finally(() => {
      hasEnded = true;
    }),
    kill(signal) {
      if (pid !== undefined && !hasEnded) sendSignal(pid, signal);
    },
  };
}

function startNatively(
  calls: NativeCalls,
  { words, env, input, mark, restoredSignal }: LaunchRequest,
): Omit<LaunchedProgram, "kill"> {
  const state = getInheritedState();
  const restored = restoredSignal && constants.signals[restoredSignal];
  const ignoredSignals = state.ignoredSignals.filter((signal) => signal !== restored);
  const inherited = { ...state, ignoredSignals };
  const spawned = spawnWithInheritedState(calls, {
    argv: words.map((word) => inherited.rawArguments.get(word) ?? Buffer.from(word)),
    variables: encodeEnvironment(env),
    path: env["PATH"],
    hasInput: input === "inherit",
    inherited,
    mark,
  });
  if (spawned instanceof Error)
    return {
      pid: undefined,
      ended: Promise.resolve(describeStartFailure(spawned, words[0] ?? "")),
    };
  return { pid: spawned.pid, ended: spawned.exited.then(describeExit) };
}
