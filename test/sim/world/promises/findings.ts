import type { HttpResult, WorldAgent } from "../interfaces.ts";
import { describeResult } from "../requests.ts";
import type { Finding } from "./interfaces.ts";

export function broken(text: string): Finding {
  return { isBroken: true, text };
}

export function unsure(text: string): Finding {
  return { isBroken: false, text };
}

/** The statuses that show a promise to be kept, and those that show it to be broken. */
interface Verdicts {
  readonly kept: readonly number[];
  readonly broken: readonly number[];
}

/** For a read with a token, which succeeds whether or not its key exists. */
export const ALLOWED: Verdicts = { kept: [200, 404], broken: [403] };
export const DENIED: Verdicts = { kept: [403], broken: [200, 404] };

export function judgeStatus(subject: string, result: HttpResult, verdicts: Verdicts): Finding {
  if (verdicts.kept.includes(result.status)) return undefined;
  const text = `${subject} gets ${describeResult(result)}`;
  return verdicts.broken.includes(result.status) ? broken(text) : unsure(text);
}

/** Reads a key with a token, which the leader checks. */
export async function judgeAccess(
  agent: WorldAgent,
  { key, token, owner }: { readonly key: string; readonly token: string; readonly owner: string },
  verdicts: Verdicts,
): Promise<Finding> {
  const result = await agent.http("GET", `/v1/kv/${key}`, { token });
  return judgeStatus(`reading ${key} on ${agent.name}, ${owner}`, result, verdicts);
}

/** Reads a path below `/v1/`. `findFault` describes what is wrong with a status of 200 or 404. */
export async function judgeRead(
  agent: WorldAgent,
  path: string,
  findFault: (result: HttpResult) => string | undefined,
): Promise<Finding> {
  const result = await agent.http("GET", `/v1/${path}`);
  if (result.status !== 200 && result.status !== 404)
    return unsure(`${path} on ${agent.name} gets ${describeResult(result)}`);
  const fault = findFault(result);
  return fault === undefined ? undefined : broken(`${path} on ${agent.name}: ${fault}`);
}

/** Reads a path below `/v1/`, whose response must have some texts and lack others. */
export function judgeText(
  agent: WorldAgent,
  path: string,
  {
    has = [],
    lacks = [],
  }: { readonly has?: readonly string[]; readonly lacks?: readonly string[] },
): Promise<Finding> {
  return judgeRead(agent, path, ({ text }) => {
    const missing = has.find((part) => !text.includes(part));
    const present = lacks.find((part) => text.includes(part));
    return missing === undefined ? present && `it has ${present}` : `it lacks ${missing}`;
  });
}
