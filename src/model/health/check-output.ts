// A health check's output comes from a workload, and may contain secrets.
import { findPart, listSentenceForms } from "../explanations.ts";
import type { ClusterProblem } from "./overview.ts";

/** Docker's error for a container that was stopped because of its health check. */
export const UNHEALTHY_CONTAINER_ERROR = "dockerexec: unhealthy container";
export const UNHEALTHY_PROCESS_ERROR = "unhealthy";

const SENTENCES_WITH_OUTPUT = [
  "health-check-fails",
  "liveness-failed",
  "readiness-failed",
  "startup-failed",
] as const;

/**
 * Returns a problem without the output of any health check, or the same object if it has none. A
 * task's error is cut where the output begins. That place is found by text, because the drivers'
 * errors and shortened messages have no codes.
 */
export function omitCheckOutput<P extends ClusterProblem>(problem: P): P {
  const { Code, Message } = problem;
  if (Code === "check-flapping") {
    const Reason = findPart(problem.Reason, "check-flapping");
    return { ...problem, Message: Reason?.Text ?? "", Reason };
  }
  const end = Code === "check-failing" || Code === "maintenance" ? 0 : findOutputStart(Message);
  if (end === Message.length) return problem;
  return { ...problem, Message: Message.slice(0, end).replace(/(: | \()$/, ""), Reason: undefined };
}

/** Returns the position at which a check's output begins, or else the message's length. */
function findOutputStart(message: string): number {
  const introductions = [
    ...SENTENCES_WITH_OUTPUT.map((code) => listSentenceForms(code)[0].replace(/\{text\}.*/, "")),
    `${UNHEALTHY_CONTAINER_ERROR}: `,
    `${UNHEALTHY_PROCESS_ERROR}: `,
  ];
  const starts = introductions
    .filter((introduction) => message.includes(introduction))
    .map((introduction) => message.indexOf(introduction) + introduction.length);
  return Math.min(message.length, ...starts);
}
