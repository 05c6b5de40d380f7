import type { History } from "../checkers/history.ts";
import { checkLinearizable, type Interval, type Verdict } from "../checkers/linearizable.ts";
import { REGISTER, type RegisterCall } from "../checkers/register.ts";
import type { RegisterInput, RegisterOutput } from "./register-clients.ts";

/**
 * Returns a violation of register semantics, or `undefined`. Stale reads may return old values, but
 * only values that were written.
 */
export function findRegisterViolation(
  history: History<RegisterInput, RegisterOutput>,
  keys: readonly string[],
): string | undefined {
  for (const key of keys) {
    const verdict = checkKey(history, key);
    if (verdict === "not linearizable") return `key ${key} is not linearizable`;
    const unwritten = findUnwrittenValue(history, key);
    if (unwritten !== undefined) return `key ${key}: read "${unwritten}", which nobody had written`;
  }
  return undefined;
}

function checkKey(history: History<RegisterInput, RegisterOutput>, key: string): Verdict {
  const intervals: Interval<RegisterCall>[] = [];
  for (const operation of history.operations) {
    const { input, output, outcome, invoked, returned } = operation;
    if (
      input.key !== key ||
      outcome === "failed" ||
      (input.kind === "get" && (outcome !== "ok" || input.mode === "stale"))
    )
      continue;
    intervals.push({
      call: toRegisterCall(input, output),
      invoked,
      returned: outcome === "ok" ? returned : undefined,
    });
  }
  return checkLinearizable(REGISTER, intervals);
}

function toRegisterCall(input: RegisterInput, output: RegisterOutput | undefined): RegisterCall {
  switch (input.kind) {
    case "set":
      return { kind: "set", value: input.value };
    case "cas":
      return {
        kind: "cas",
        expected: input.expected,
        value: input.value,
        result: output !== undefined && "result" in output ? output.result : undefined,
      };
    case "get":
      return {
        kind: "get",
        result: output !== undefined && "value" in output ? output.value : undefined,
      };
  }
}

function findUnwrittenValue(
  history: History<RegisterInput, RegisterOutput>,
  key: string,
): string | undefined {
  const written = new Map<string, number>();
  for (const { input, invoked } of history.operations)
    if (input.kind !== "get" && input.value !== undefined)
      written.set(`${input.key}=${input.value}`, invoked);
  for (const { input, output, returned } of history.operations) {
    if (
      input.kind !== "get" ||
      input.key !== key ||
      output === undefined ||
      !("value" in output) ||
      output.value === undefined
    )
      continue;
    const since = written.get(`${key}=${output.value}`);
    if (since === undefined || (returned !== undefined && since > returned)) return output.value;
  }
  return undefined;
}
