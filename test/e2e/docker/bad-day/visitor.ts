import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { findCurrentProgram } from "../../../support/programs.ts";
import { sleep, until } from "../../../support/until.ts";

const ACTIVITIES = ["page", "orders", "pgbench"] as const;
export type Activity = (typeof ACTIVITIES)[number];
const REQUEST_TIMEOUT_MS = 15_000;

/** Runs one of PostgreSQL's clients against the port that a host publishes. */
export async function runClient(host: string, program: string, ...args: string[]): Promise<string> {
  const path = findCurrentProgram("postgres", program) ?? program;
  const env = { PGHOST: host, PGUSER: "postgres", PGCONNECT_TIMEOUT: "15" };
  return (await promisify(execFile)(path, args, { env, timeout: 60_000 })).stdout.trim();
}

/** Keeps requesting a page without the database and one with it, and runs pgbench. */
export class Visitor implements AsyncDisposable {
  readonly #attempts: { activity: Activity; startedAt: number; error: string | undefined }[] = [];
  readonly #loops: readonly Promise<void>[];
  #isStopped = false;

  constructor(host: string) {
    this.#loops = ACTIVITIES.map((activity) => this.#repeat(host, activity));
  }

  /** Waits for a new attempt of each activity, and lists those that fail. */
  async listFailing(): Promise<readonly Activity[]> {
    const since = Date.now();
    const listNew = (activity: Activity) =>
      this.#attempts.filter((one) => one.activity === activity && one.startedAt >= since);
    await until("the visitor has tried", () => ACTIVITIES.every((one) => listNew(one).length > 0));
    return ACTIVITIES.filter((activity) => listNew(activity).some(({ error }) => error));
  }

  /** Forgets the 502 responses to requests that began before a time. A hang still counts. */
  excuseRefusals(before: number): void {
    for (const one of this.#attempts)
      if (one.startedAt < before && one.error?.startsWith("Error: 502")) one.error = undefined;
  }

  /** Describes the failures since the last call, except those of `excused` activities. */
  takeFailures(excused: readonly Activity[]): readonly string[] {
    return this.#attempts
      .splice(0)
      .filter(({ activity, error }) => error !== undefined && !excused.includes(activity))
      .map(
        ({ activity, startedAt, error }) => `${new Date(startedAt).toJSON()} ${activity} ${error}`,
      );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async #repeat(host: string, activity: Activity): Promise<void> {
    while (!this.#isStopped) {
      const startedAt = Date.now();
      const error = await attempt(host, activity).then(() => undefined, String);
      this.#attempts.push({ activity, startedAt, error });
      await sleep(250);
    }
  }
}

async function attempt(host: string, activity: Activity): Promise<void> {
  if (activity === "pgbench") return void (await runClient(host, "pgbench", "-nR10", "-T2"));
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  const response = await fetch(`http://${host}:8080/${activity}`, { signal });
  const body = await response.text();
  if (body !== "ok") throw new Error(`${response.status} ${body.slice(0, 60)}`);
}
