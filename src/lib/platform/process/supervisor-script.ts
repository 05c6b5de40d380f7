import { constants } from "node:os";

/** The supervisor survives these signals, which a program may send to its whole process group. */
const TRAPPED_SIGNALS = Object.entries(constants.signals)
  .filter(([name]) => !["SIGKILL", "SIGSTOP", "SIGCHLD", "SIGCONT"].includes(name))
  .map(([, number]) => number)
  .join(" ");

/**
 * Shell script that execs the program. It first sets the RLIMIT_LOCKS value that identifies the
 * task's processes (`ulimit -x` in bash, `-w` in dash). It then reports its own PID and the log
 * writers' PIDs, and waits until the agent has recorded them. If the agent dies first, the program
 * never runs.
 */
const MAIN = [
  'exec 5>&1 >"$0/output.pipe" 2>"$0/errors.pipe"',
  '[ -z "$1" ] || ulimit -S -x "$1" 2>/dev/null || ulimit -S -w "$1" 2>/dev/null',
  'echo "ready $$ $2" >&5',
  "read -r word || exit 137",
  "shift 2",
  'exec "$@" </dev/null 5>&-',
].join("; ");

/**
 * Shell script for the supervisor, which outlives the agent and records the program's exit code.
 *
 * The program's output goes through named pipes, because a program that opens /dev/stdout would
 * truncate a regular log file. The pipes are world-writable so that a program running as another
 * user can reopen them. The task directory's permissions block other processes.
 *
 * A log writer retries after an error instead of exiting, so that a full disk does not kill the
 * program with SIGPIPE.
 */
const SUPERVISOR = [
  `trap : ${TRAPPED_SIGNALS}`,
  "main=$1 dir=$2 mark=$3",
  "shift 3",
  "read -r word || exit 137",
  'mkfifo -m 622 "$dir/output.pipe" "$dir/errors.pipe" 2>&1 || exit 137',
  `copy() { trap '' ${TRAPPED_SIGNALS}; exec >>"$1" <"$1.pipe"; until cat; do sleep 1; done; }`,
  'copy "$dir/output" & writers=$!',
  'copy "$dir/errors" & writers="$writers $!"',
  '/bin/sh -c "$main" "$dir" "$mark" "$writers" "$@"',
  "code=$?",
  'echo $code >"$dir/exit"',
  "exit $code",
].join("; ");

/**
 * Returns the /bin/sh arguments that run `argv` under the supervisor. `mark` is the RLIMIT_LOCKS
 * value that identifies the task's processes, or empty outside Linux.
 */
export function buildSupervisorArguments(
  directory: string,
  mark: string,
  argv: readonly string[],
): readonly string[] {
  return ["-c", SUPERVISOR, "kvorum-task", MAIN, directory, mark, ...argv];
}
