// Finds the warnings that a process keeps logging. It has no timers, and knows no particular cause.

import { redactText } from "../../util/net/redact-url.ts";
import type { LoggedWarning, LogLevel, LogLine, LogOptions } from "../interfaces.ts";
import { formatLogText, isLevelAtLeast } from "./log-format.ts";

/** Lines within this time are one burst, as during a restart or an election. */
const BURST_MS = 10_000;
const MIN_BURSTS = 3;
/** After a longer pause, the count starts again. */
const MAX_PAUSE_MS = 120_000;
/** A warning has ended once it has been absent for this many of its average pauses. */
const PAUSES_UNTIL_ENDED = 3;
const REMINDER_INTERVAL_MS = 60_000;
const MAX_TRACKED_WARNINGS = 128;
/** Bounds the work for each line, and the size of a report. */
const MAX_TEXT_LENGTH = 500;

type Line = Omit<LogLine, "at">;

interface Streak {
  readonly firstAt: number;
  burstAt: number;
  /** When the log last had this line as a warning or an error. */
  warnedAt: number;
  bursts: number;
  minBursts: number;
  count: number;
  line: Line;
}

export function isEvidence(level: LogLevel, options: LogOptions | undefined): boolean {
  return options?.isEvidence ?? isLevelAtLeast(level, "warn");
}

export class RepeatedWarningTracker {
  readonly #clock: { now(): number };
  readonly #streaks = new Map<string, Streak>();

  constructor(clock: { now(): number }) {
    this.#clock = clock;
  }

  /**
   * Counts a line, and returns the level at which to log it. A line of a lower level that keeps
   * repeating becomes a warning once a minute.
   */
  record(line: Line, options?: LogOptions): LogLevel {
    const now = this.#clock.now();
    const streak = this.#findOrStartStreak(line, options?.subject, now);
    streak.line = line;
    streak.minBursts = options?.minRepeats ?? MIN_BURSTS;
    streak.count += 1;
    if (now - streak.burstAt >= BURST_MS) {
      streak.burstAt = now;
      streak.bursts += 1;
    }
    const isWarning = isLevelAtLeast(line.level, "warn");
    const isDue = isRepeated(streak) && now - streak.warnedAt >= REMINDER_INTERVAL_MS;
    if (isWarning || isDue) streak.warnedAt = now;
    return isDue && !isWarning ? "warn" : line.level;
  }

  /** Returns the warnings that are still repeating, the most persistent first. */
  list(): LoggedWarning[] {
    const now = this.#clock.now();
    return [...this.#streaks]
      .filter(([, streak]) => isRepeated(streak) && !hasEnded(streak, now))
      .sort(([, a], [, b]) => b.bursts - a.bursts)
      .map(([key, { count, line }]) => ({
        key,
        text: formatLogText(line).slice(0, MAX_TEXT_LENGTH),
        count,
      }));
  }

  #findOrStartStreak(line: Line, subject: string | undefined, now: number): Streak {
    const key = getKey(line, subject);
    const known = this.#streaks.get(key);
    if (known !== undefined && !hasEnded(known, now)) return known;
    this.#streaks.delete(key);
    if (this.#streaks.size >= MAX_TRACKED_WARNINGS) this.#evict(now);
    const warnedAt = Number.NEGATIVE_INFINITY;
    const counts = { bursts: 1, minBursts: MIN_BURSTS, count: 0 };
    const streak = { firstAt: now, burstAt: now, warnedAt, ...counts, line };
    this.#streaks.set(key, streak);
    return streak;
  }

  /** Keeps the more persistent half, so that a flood of distinct lines cannot displace those. */
  #evict(now: number): void {
    const getRank = (streak: Streak): number => (hasEnded(streak, now) ? 0 : streak.bursts);
    const ranked = [...this.#streaks].sort(([, a], [, b]) => getRank(b) - getRank(a));
    for (const [key] of ranked.slice(MAX_TRACKED_WARNINGS / 2)) this.#streaks.delete(key);
  }
}

function isRepeated({ bursts, minBursts }: Streak): boolean {
  return bursts >= minBursts;
}

function hasEnded({ firstAt, burstAt, bursts }: Streak, now: number): boolean {
  const pauseMs = bursts < MIN_BURSTS ? MAX_PAUSE_MS : (burstAt - firstAt) / (bursts - 1);
  return now - burstAt > Math.min(MAX_PAUSE_MS, PAUSES_UNTIL_ENDED * pauseMs);
}

/**
 * Identifies a line by its message and its error, apart from numbers, addresses and IDs. Without an
 * error, the subject counts instead, so that one warning each about three checks is no repeat.
 */
function getKey({ name, message, fields = {} }: Line, subject: string | undefined): string {
  if (subject !== undefined)
    return `${name} ${message} ${redactText(subject)}`.slice(0, MAX_TEXT_LENGTH);
  const { error } = fields;
  const subjects = Object.values(fields).filter((value) => typeof value === "string");
  const key = `${name} ${message} ${error ?? subjects.join(" ")}`.slice(0, MAX_TEXT_LENGTH);
  // A caller has another port for each connection.
  if (error === undefined) return key.replace(/(\.\d+|\]):\d+/g, "$1");
  return key.replace(/\b[a-z]*\d[\w-]*/gi, "#");
}
