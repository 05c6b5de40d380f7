import type { RuntimeConfig } from "../daemon/config/index.ts";
import type { LogLevel } from "../lib/platform/index.ts";
import { KvorumError, messageOf } from "../lib/util/errors.ts";
import type { Terminal } from "./command.ts";
import { isJournalStream, withPriority } from "./journald.ts";
import { LogFile } from "./log-file.ts";
import { Syslog } from "./syslog.ts";

/**
 * Where the log goes: standard output, and a file when there is one. Lines are held back until `release`, so that the banner
 * comes first.
 */
export class LogOutput {
  readonly #terminal: Terminal;
  readonly #file: LogFile | undefined;
  readonly #isJournal: boolean;
  #syslog: Syslog | undefined;
  #held: string[] | undefined = [];

  constructor(
    terminal: Terminal,
    { file, rotateBytes, rotateMs, rotateMaxFiles }: Pick<RuntimeConfig["log"], "file" | "rotateBytes" | "rotateMs" | "rotateMaxFiles">,
  ) {
    this.#terminal = terminal;
    this.#isJournal = isJournalStream(1, terminal.env);
    const onFault = (error: unknown): void => terminal.error(`==> Cannot write the log file: ${messageOf(error)}`);
    const rotation = { bytes: rotateBytes, ms: rotateMs, maxFiles: rotateMaxFiles };
    this.#file = file === "" ? undefined : new LogFile(file.endsWith("/") ? `${file}kvorum.log` : file, { onFault, rotation });
  }

  readonly write = (text: string, level: LogLevel = "info"): void => {
    this.#file?.write(text);
    this.#syslog?.write(text, level);
    const line = this.#isJournal ? withPriority(indented(text), level) : indented(text);
    if (this.#held === undefined) this.#terminal.write(line);
    else this.#held.push(line);
  };

  /** Prints what was held back; from now on lines are printed as they come. */
  release(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const text of held) this.#terminal.write(text);
  }

  /** Also sends the log to syslog. If that fails, reports the reason and continues without it. */
  async openSyslog(facility: string): Promise<void> {
    const report = (reason: string): void => this.#terminal.error(`==> Cannot write to syslog: ${reason}`);
    try {
      this.#syslog = await Syslog.open(facility, report);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      report(error.message);
    }
  }

  async close(): Promise<void> {
    this.#syslog?.[Symbol.dispose]();
    this.#syslog = undefined;
    await this.#file?.close();
  }
}

/** Consul sets its log in by four blanks; JSON lines stay as they are. */
function indented(text: string): string {
  return text.startsWith("{") ? text : `    ${text}`;
}
