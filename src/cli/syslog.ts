import {
  type LogLevel,
  openUnixDatagramSocket,
  type UnixDatagramSocket,
} from "../lib/platform/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import { SYSLOG_PRIORITIES } from "./journald.ts";

/** Facility codes of RFC 5424, by the names that `syslog_facility` accepts. */
const FACILITIES = new Map([
  ..."KERN USER MAIL DAEMON AUTH SYSLOG LPR NEWS UUCP CRON AUTHPRIV FTP"
    .split(" ")
    .map((name, code) => [name, code] as const),
  ...Array.from({ length: 8 }, (_, number) => [`LOCAL${number}`, 16 + number] as const),
]);

/**
 * Writes log lines to the local syslog daemon. Lines are dropped while the daemon is unavailable or
 * slow.
 */
export class SyslogWriter implements Disposable {
  readonly #socket: UnixDatagramSocket;
  readonly #facility: number;
  readonly #onError: (message: string) => void;
  #isFailing = false;

  private constructor(
    socket: UnixDatagramSocket,
    facility: number,
    onError: (message: string) => void,
  ) {
    this.#socket = socket;
    this.#facility = facility;
    this.#onError = onError;
  }

  /**
   * Opens a connection to the syslog daemon. `onError` is called once per outage. Rejects with
   * error code `config` or `unavailable`.
   */
  static async open(
    facilityName: string,
    onError: (message: string) => void,
    path = "/dev/log",
  ): Promise<SyslogWriter> {
    const facility = FACILITIES.get(facilityName.toUpperCase());
    if (facility === undefined)
      throw new KvorumError(
        "config",
        `syslog_facility must be one of ${[...FACILITIES.keys()].join(", ")}`,
      );
    return new SyslogWriter(await openUnixDatagramSocket(path), facility, (reason) =>
      onError(`${path}: ${reason}`),
    );
  }

  /** Returns the error if the line was dropped. */
  write(text: string, level: LogLevel): string | undefined {
    const error = this.#socket.send(
      Buffer.from(
        `<${this.#facility * 8 + SYSLOG_PRIORITIES[level]}>kvorum[${process.pid}]: ${text.trimEnd()}`,
      ),
    );
    if (error !== undefined && !this.#isFailing) this.#onError(error);
    this.#isFailing = error !== undefined;
    return error;
  }

  [Symbol.dispose](): void {
    this.#socket[Symbol.dispose]();
  }
}
