import type { JsonObject } from "../util/json.ts";
import type { TlsIdentity } from "./dial/index.ts";

export type { TlsIdentity };

/** What remains of a long output: its last bytes, and how many there were. */
export interface KeptOutput {
  readonly kept: Buffer;
  readonly totalBytes: number;
}

/** A user of this machine. */
export interface Account {
  readonly uid: number;
  readonly gid: number;
  /** Those beside `gid`. */
  readonly groups: readonly number[];
  readonly name: string;
  readonly home: string;
}

export interface Accounts {
  /** Lists the values of `--user` that name the agent's own user; `undefined` for root. */
  ownNames(): Promise<readonly string[] | undefined>;
  /** `user`, `uid`, `user:group` …, and more groups by name or number. Rejects with `bad-request` in Docker's words. */
  find(user: string, groups: readonly string[]): Promise<Account>;
}

/** Where and as whom a program runs. */
export interface ProcessPlace {
  readonly workingFolder: string;
  /** `undefined`: as this process. */
  readonly user: Account | undefined;
  readonly restrictions?: ProcessRestrictions | undefined;
}

/** Resource limits and Linux capabilities of a process, with Docker's names. */
export interface ProcessRestrictions {
  /** A negative value means unlimited. */
  readonly ulimits: readonly { readonly name: string; readonly soft: number; readonly hard: number }[];
  readonly capabilityAdd: readonly string[];
  readonly capabilityDrop: readonly string[];
}

export interface ProcessRequest {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** Added to the environment of this process; all of it where `place` is given. */
  readonly env?: Readonly<Record<string, string>>;
  /** As this process and in its folder when left out. */
  readonly place?: ProcessPlace;
  /** Passes on CAP_NET_ADMIN and CAP_SYS_ADMIN of a non-root agent. Only for system tools. */
  readonly privileged?: boolean;
  /** What it reads; nothing when left out. */
  readonly stdin?: Uint8Array;
  /** It and what it started are killed after so long; `undefined`: never. */
  readonly timeoutMs: number | undefined;
  /** How much of its output, both streams together, is kept. */
  readonly keepBytes: number;
  /** Returns standard error in `stderr` instead of mixing it into `output` and `onOutput`. */
  readonly separateStderr?: boolean;
  /** Ends it and what it started early: asked to at first (SIGTERM), killed a little later. */
  readonly signal?: AbortSignal;
  /** Gets its output, both streams together, as it comes, to its very end. A promise holds the program up when it writes more. Must not throw. */
  readonly onOutput?: (chunk: Buffer) => Promise<void> | undefined;
}

export interface ProcessResult {
  /** `undefined`: a signal ended it. */
  readonly exitCode: number | undefined;
  readonly output: KeptOutput;
  /** Present if the request set `separateStderr`. */
  readonly stderr?: KeptOutput;
  readonly timedOut: boolean;
}

export interface Processes {
  /** A line of words through the user's shell (`$SHELL`, else `/bin/sh`), as a command. */
  shell(line: string): readonly string[];
  /** Puts a script into a file that can be run; disposing removes it. */
  scriptFile(script: Uint8Array): Promise<{ readonly path: string } & AsyncDisposable>;
  /** Runs a program to its end. Rejects with code `unavailable` and Go's words when it cannot be started; never because of how it ended. */
  run(request: ProcessRequest): Promise<ProcessResult>;
}

/** The supervisor of a program. An earlier run of the agent may have started it. */
export interface DetachedProcess {
  readonly pid: number;
  /** Distinguishes it from a later process with the same PID. */
  readonly identity: string;
  /** Identities of the processes that copy the program's output to its log files. */
  readonly logWriters: readonly string[];
}

export interface SupervisedTask extends DetachedProcess {
  /** The value of KVORUM_TASK_ID in the program's environment. */
  readonly id: string;
  readonly folder: string;
}

export interface DetachedRequest extends ProcessPlace {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** All of its environment. */
  readonly env: Readonly<Record<string, string>>;
  /** Has to be there, and belongs to this process alone. Its output is appended to the files `output` and `errors`. */
  readonly folder: string;
}

/** A process that waits for its word. When nobody gives it, it ends without having done anything. */
export interface HeldProcess extends DetachedProcess {
  /** The process that becomes the program. */
  readonly mainPid: number;
  /** Lets the program run. */
  release(): Promise<void>;
  /** Kills the supervisor without running the program. */
  cancel(): void;
}

/** Programs that live on when this process ends. Each has a group of its own. */
export interface DetachedProcesses {
  /** Starts a program that does nothing before it is released, so that it can be noted down first. Rejects with `unavailable` when it cannot run. */
  start(request: DetachedRequest): Promise<HeldProcess>;
  /** Of the process of this folder: the number of the program itself, and its exit code once it has ended (128 and the signal's number, of one that a signal ended). */
  outcome(folder: string): Promise<{ readonly pid: number; readonly exitCode: number | undefined }>;
  isAlive(process: DetachedProcess): Promise<boolean>;
  /** Resolves when it has ended, or when the signal is given. */
  ended(process: DetachedProcess, signal: AbortSignal): Promise<void>;
  /** Whether this names a signal: `SIGTERM`, `TERM`, `15`. */
  isSignal(name: string): boolean;
  /** Reports whether more output can still reach the log files. */
  isLogging(process: DetachedProcess): Promise<boolean>;
  /** Writes the file `stop`, which tells the service manager how to stop the task at shutdown. */
  recordStopPolicy(task: SupervisedTask, signal: string, graceMs: number): Promise<void>;
  /**
   * Signals the main process and, once that has exited, the task's other processes. Resolves when
   * all have exited or `deadline` aborts. Rejects with `bad-request` for an unknown signal.
   */
  stop(task: SupervisedTask, signal: string, deadline: AbortSignal): Promise<void>;
  /** Kills all processes of a task and waits for its logs. Returns the PIDs that did not exit. */
  killTree(task: SupervisedTask): Promise<readonly number[]>;
  /** Drops the in-memory state of a task that has been removed. */
  forget(folder: string): void;
}

/** Files to which other programs append. */
export interface GrowingFiles {
  /** 0 when there is no such file. */
  size(path: string): Promise<number>;
  /** From there to its present end. */
  read(path: string, from: number): Promise<Buffer>;
  append(path: string, text: string): Promise<void>;
  replace(path: string, text: string): Promise<void>;
  /**
   * Moves the beginning of a file to another one, which then holds at most so many bytes and begins with a whole line. Whoever appends to the file goes on at its
   * end. Gives which part of the file the other one holds now; `to` is where the file begins now.
   */
  moveBeginning(path: string, older: string, maxBytes: number): Promise<{ readonly from: number; readonly to: number }>;
  /** Calls when a file of the folder has changed; `undefined`: this system does not tell. */
  watch(folder: string, changed: () => void): Disposable | undefined;
}

/** Members that are missing have no limit. */
export interface ProcessLimits {
  readonly memoryBytes: number | undefined;
  /** Such as 0.5: half of one processor's time. */
  readonly processors: number | undefined;
  /** Processes and threads. */
  readonly processes: number | undefined;
}

export interface UnavailableLimits {
  /** The system's error code, such as `EACCES`. */
  readonly cause: string;
  /** The controllers that do work: `memory`, `cpu` or `pids`. */
  readonly working: readonly string[];
}

/** Groups of processes under limits. */
export interface LimitedGroups {
  /** Returns `undefined` if memory, CPU and PID limits can all be applied. */
  checkLimits(): Promise<UnavailableLimits | undefined>;
  /** Puts a process, and all that it starts from now on, into a group of this name. Rejects with `unavailable` where this process may not limit others. */
  put(name: string, pid: number, limits: ProcessLimits): Promise<void>;
  /** Whether a process of the group was killed because the group's memory was used up. */
  ranOutOfMemory(name: string): Promise<boolean>;
  /** Kills the group's processes and removes it. A missing group is not an error. */
  remove(name: string): Promise<void>;
}

/** Files that only some may read. -1 leaves owner or group as it is. */
export interface PrivateFiles {
  /** The user that owns all files if this process cannot change owners; otherwise `undefined`. */
  readonly fixedOwner: { readonly uid: number; readonly gid: number } | undefined;
  /** Where a folder of this name has files that are never on a disk; it is made with the first of them. `undefined`: this machine has none that this process may use. */
  memoryFolder(name: string): Promise<string | undefined>;
  /** Makes a folder, or finds it, that its owner alone may look into. Rejects with `disk`. */
  makeFolder(path: string, owner: { readonly uid: number; readonly gid: number }): Promise<void>;
  /** Writes a file with its owner and mode. Folders that are missing above it can be passed by everybody, and read by nobody else. Rejects with `disk`. */
  write(path: string, content: Uint8Array, to: { readonly mode: number; readonly uid: number; readonly gid: number }): Promise<void>;
  /** File or whole folder; no error when it is not there. */
  remove(path: string): Promise<void>;
}

export interface WebRequest {
  readonly method: string;
  readonly url: string;
  /** Names as they are to be sent; `Host` stands for the URL's own. */
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly body?: Uint8Array;
  /** For https: believe any certificate. */
  readonly skipVerify?: boolean;
  readonly identity?: TlsIdentity | undefined;
  /** A unix socket in place of the URL's host. */
  readonly socketPath?: string;
  /** For the whole, redirects included. */
  readonly timeoutMs: number;
  /** How much of the answer's body is kept. */
  readonly keepBytes: number;
  /** Gives the request up: then it rejects. */
  readonly signal?: AbortSignal;
}

export interface WebAnswer {
  readonly status: number;
  /** As in `Not Found`; the usual word when the server said none. */
  readonly statusText: string;
  readonly body: KeptOutput;
}

/** Asks other programs by HTTP. */
export interface WebClient {
  /** Follows up to ten redirects. Rejects with code `unavailable` and Go's words when no answer came. */
  ask(request: WebRequest): Promise<WebAnswer>;
}

export interface GrpcRequest {
  /** `host:port`. */
  readonly target: string;
  readonly tls: boolean;
  readonly skipVerify: boolean;
  readonly identity?: TlsIdentity | undefined;
  /** `/grpc.health.v1.Health/Check`. */
  readonly method: string;
  readonly message: Uint8Array;
  readonly timeoutMs: number;
  /** Gives the call up; the answer is that of one that came too late. */
  readonly signal?: AbortSignal;
}

export interface GrpcAnswer {
  /** gRPC's code: 0 is well. */
  readonly code: number;
  readonly message: string;
  /** `undefined` where there was none, or more than one. */
  readonly reply: Uint8Array | undefined;
}

/** Calls other programs by gRPC, one message each way. */
export interface GrpcClient {
  /** Never rejects for what the other end does or does not: where it cannot be reached, is late or speaks something else, code and words are those of grpc-go. */
  call(request: GrpcRequest): Promise<GrpcAnswer>;
}

/** The machine that this process runs on. */
export interface Machine {
  /** Memory, processors, system, disk, under the names of Consul's `agent/host`. */
  report(): Promise<JsonObject>;
  /** What runs this process, under the names of Consul's `agent/self`. */
  runtime(): Readonly<Record<string, string>>;
}

/** What this process can tell of its own work; all of it JSON. */
export interface Profiler {
  /** Where the processor's time went for so long: V8's `.cpuprofile`. One at a time: rejects with `internal` while another one is made. A cancel ends it early. */
  processor(ms: number, onCancel: (cancel: () => void) => void): Promise<string>;
  /** Memory of the process and of V8's spaces. */
  memory(): string;
  /** What the process waits for, counted by kind. */
  waits(): string;
}
