// The option `-wait`, with which a write waits until the programs that use it have the change.

import {
  type Client,
  isTransient,
  listConsumers,
  loadClock,
  sleepUnlessAborted,
} from "../api/client/index.ts";
import {
  type ConsumerProblem,
  type ConsumerSubject,
  judgeRollout,
  type ListedConsumer,
  type RolloutVerdict,
} from "../lib/util/consumers.ts";
import { BadRequestError, KvorumError, wrapError } from "../lib/util/errors.ts";
import { type CommandContext, failCommand } from "./command-helpers.ts";
import { escapeToSingleLine } from "./escape.ts";
import type { FlagSpec } from "./flags.ts";

const DEFAULT_TIMEOUT_MS = 1_800_000;
const NS_PER_MS = 1_000_000;
const REQUEST_TIMEOUT_MS = 30_000;
/** The pause between two listings also grows by a millisecond for each consumer. */
const MIN_POLL_MS = 250;
/** A consumer may show an earlier error until it has applied the change that fixes it. */
const FAILURE_GRACE_MS = 5_000;
const MAX_NAMED_CONSUMERS = 5;

export const WAIT_FLAGS: readonly FlagSpec[] = [
  {
    name: "wait",
    kind: "bool",
    help: "Succeeds once every program that uses the data has the change, and fails if one cannot get it.",
  },
  { name: "wait-timeout", kind: "duration", help: "How long -wait waits. Defaults to 30m." },
];

const CAUSES: Readonly<Record<ConsumerProblem["Cause"], string>> = {
  rejected: "The program has failed with the settings",
  invalid: "It cannot use the stored data",
  check: "Its check has failed",
  reload: "Its command has failed",
  denied: "Its token is denied, deleted or expired",
};

/** Waits until the subjects' consumers have the change, and resolves with the exit code. */
type RolloutWait = (subjects: readonly ConsumerSubject[]) => Promise<number>;

/** Prepares `-wait`. Call it before the write, because it rejects if it cannot list consumers. */
export async function prepareRolloutWait(
  client: Client,
  context: CommandContext,
  subject?: ConsumerSubject,
): Promise<RolloutWait> {
  const { flags } = context;
  if (!flags.bool("wait")) {
    if (flags.has("wait-timeout")) throw new BadRequestError("-wait-timeout needs -wait");
    return async () => 0;
  }
  await listConsumers(client, subject, { timeoutMs: REQUEST_TIMEOUT_MS }).catch(
    (error: unknown) => {
      throw error instanceof KvorumError
        ? wrapError(
            error.code,
            "Nothing was changed, because -wait cannot list the consumers",
            error,
          )
        : error;
    },
  );
  return (subjects) => waitForRollout(client, subjects, context);
}

export function describeFailure({ State, Problem }: ListedConsumer): string {
  if (State === "no-contact" || Problem === undefined) return "It no longer reports";
  return Problem.Message || CAUSES[Problem.Cause];
}

async function waitForRollout(
  client: Client,
  subjects: readonly ConsumerSubject[],
  { flags, terminal }: CommandContext,
): Promise<number> {
  const timeoutMs = (flags.number("wait-timeout") ?? DEFAULT_TIMEOUT_MS * NS_PER_MS) / NS_PER_MS;
  const clock = await loadClock();
  const deadline = clock.now() + timeoutMs;
  const targets = new Map<string, number>();
  let shown = "";
  let failingSince: number | undefined;
  for (;;) {
    const verdict = await fetchVerdict(client, subjects, targets);
    const now = clock.now();
    const { isDone = false, failed = [], pending = [], doneCount = 0 } = verdict ?? {};
    const count = doneCount + failed.length + pending.length;
    if (verdict?.isSuperseded)
      return failCommand(
        terminal,
        "Error! A later write has replaced the change during its rollout",
      );
    if (isDone) {
      terminal.print(
        count === 0
          ? "No program reports that it uses this"
          : `Every instance has the change: ${count} of ${count}`,
      );
      return 0;
    }
    failingSince = failed.length === 0 ? undefined : (failingSince ?? now);
    const isRejected = failed.some(({ Problem }) => Problem?.Cause === "rejected");
    const progress = `${doneCount} of ${count} instances have it`;
    if (isRejected || now - (failingSince ?? now) >= FAILURE_GRACE_MS) {
      const reasons = listSome(
        failed,
        (it) => `\n  ${formatName(it)}: ${escapeToSingleLine(describeFailure(it))}`,
      );
      return failCommand(
        terminal,
        `Error! The change is stored, but only ${progress}${reasons.join("")}`,
      );
    }
    const awaited = describeAwaited(verdict);
    if (now >= deadline)
      return failCommand(
        terminal,
        `Error! The change is stored, but the wait has timed out. ${awaited}`,
      );
    if (awaited !== shown) terminal.error(awaited);
    shown = awaited;
    await sleepUnlessAborted(MIN_POLL_MS + count);
  }
}

/** Returns `undefined` during an outage, which a rollout outlasts. */
async function fetchVerdict(
  client: Client,
  subjects: readonly ConsumerSubject[],
  targets: Map<string, number>,
): Promise<RolloutVerdict | undefined> {
  try {
    const subject = subjects.length === 1 ? subjects[0] : undefined;
    const list = await listConsumers(client, subject, { timeoutMs: REQUEST_TIMEOUT_MS });
    return judgeRollout(list, subjects, targets);
  } catch (error) {
    if (isTransient(error)) return undefined;
    throw error instanceof KvorumError
      ? wrapError(error.code, "The change is stored, but the wait for it has failed", error)
      : error;
  }
}

function describeAwaited(verdict: RolloutVerdict | undefined): string {
  if (verdict === undefined) return "Waiting for the cluster to respond";
  const { pending, failed, doneCount } = verdict;
  const awaited = [...pending, ...failed];
  if (awaited.length === 0) return "Waiting for all agents to report to the new leader";
  const active = awaited.filter(({ State }) => State !== "waiting");
  const names = listSome(active, (it) => `${formatName(it)} (${it.State})`).join(", ");
  const progress = `${doneCount} of ${doneCount + awaited.length} instances have the change`;
  return `${progress}. Waiting for ${names || "the next turn"}`;
}

function listSome(
  consumers: readonly ListedConsumer[],
  format: (consumer: ListedConsumer) => string,
): readonly string[] {
  const omitted = consumers.length - MAX_NAMED_CONSUMERS;
  const shown = consumers.slice(0, MAX_NAMED_CONSUMERS).map(format);
  return omitted > 0 ? [...shown, ` and ${omitted} more`] : shown;
}

function formatName({ Name, Instance, Node }: ListedConsumer): string {
  return escapeToSingleLine(`${Name} ${Instance} on ${Node}`);
}
