import {
  type Clock,
  type Logger,
  type LogInput,
  type LogLevel,
  toLogFields,
} from "../../../../lib/platform/index.ts";
import type { TrafficMetrics } from "../proxy/index.ts";
import type { ProcessLink } from "./link.ts";
import type { ProxyReport, ServiceCounts } from "./protocol.ts";

/** Delay before log lines and metrics are sent, so that one message carries many. */
const REPORT_DELAY_MS = 100;
/** Maximum number of log lines that wait for an agent. Later ones are only counted. */
const MAX_PENDING_LOG_LINES = 1_000;
/** Maximum number of connection times per service that wait for an agent. Later ones are lost. */
const MAX_PENDING_SAMPLES = 10_000;

/** Collects a process's log lines and metrics, and holds them while there is no recipient. */
export class Reporter {
  readonly #clock: Clock;
  #logs: ProxyReport["logs"][number][] = [];
  #droppedLines = 0;
  #counts = new Map<string, ServiceCounts>();
  #recipient: ProcessLink | undefined;
  /** Whether a report is scheduled or on its way. */
  #isReporting = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  setRecipient(link: ProcessLink): void {
    this.#recipient = link;
    this.#schedule();
  }

  /** Returns a logger that reports the lines of some levels. */
  createLogger(levels: readonly LogLevel[]): Logger {
    const at =
      (level: LogLevel) =>
      (message: string, fields: LogInput = {}): void => {
        if (!levels.includes(level)) return;
        if (this.#logs.length < MAX_PENDING_LOG_LINES)
          this.#logs.push([level, message, toLogFields(fields)]);
        else this.#droppedLines++;
        this.#schedule();
      };
    const logger: Logger = {
      named: () => logger,
      trace: at("trace"),
      debug: at("debug"),
      info: at("info"),
      warn: at("warn"),
      error: at("error"),
    };
    return logger;
  }

  getMetrics(service: string): TrafficMetrics {
    const createCounter = (name: Exclude<keyof ServiceCounts, "connectTimesMs">) => ({
      add: (amount: number): void => {
        this.#getCounts(service)[name] += amount;
      },
    });
    const observe = (ms: number): void => {
      const { connectTimesMs } = this.#getCounts(service);
      if (connectTimesMs.length < MAX_PENDING_SAMPLES) connectTimesMs.push(ms);
    };
    return {
      connections: createCounter("connections"),
      failures: createCounter("failures"),
      sent: createCounter("sent"),
      received: createCounter("received"),
      connectTime: { observe },
    };
  }

  /** Sends what has been collected, if there is a recipient. Never rejects. */
  async flush(): Promise<void> {
    if (!this.#canReport) return;
    const report = { logs: this.#logs, counts: [...this.#counts] };
    if (this.#droppedLines > 0)
      report.logs.push(["warn", "The proxy dropped log lines", { lines: this.#droppedLines }]);
    this.#logs = [];
    this.#droppedLines = 0;
    this.#counts = new Map();
    // A report is lost if its recipient exits just then.
    await this.#recipient?.call("report", report).catch(() => undefined);
  }

  get #canReport(): boolean {
    return this.#recipient?.isOpen === true && this.#logs.length + this.#counts.size > 0;
  }

  #getCounts(service: string): ServiceCounts {
    let counts = this.#counts.get(service);
    if (counts === undefined) {
      counts = { connections: 0, failures: 0, sent: 0, received: 0, connectTimesMs: [] };
      this.#counts.set(service, counts);
      this.#schedule();
    }
    return counts;
  }

  #schedule(): void {
    if (this.#isReporting || !this.#canReport) return;
    this.#isReporting = true;
    this.#clock.after(REPORT_DELAY_MS, () => void this.#report());
  }

  async #report(): Promise<void> {
    await this.flush();
    this.#isReporting = false;
    this.#schedule();
  }
}

/** Writes another process's report to a logger and to metrics. */
export function recordReport(
  { logs, counts }: ProxyReport,
  logger: Logger,
  getMetrics: (service: string) => TrafficMetrics,
): void {
  for (const [level, message, fields] of logs) logger[level](message, fields);
  for (const [service, values] of counts) {
    const metrics = getMetrics(service);
    for (const name of ["connections", "failures", "sent", "received"] as const)
      if (values[name] > 0) metrics[name].add(values[name]);
    for (const ms of values.connectTimesMs) metrics.connectTime.observe(ms);
  }
}
