import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { gunzipSync } from "node:zlib";
import { sleep, until } from "../../../support/until.ts";
import { buildSteps, type Step } from "./cases.ts";
import type { KubeClient } from "./client.ts";
import { listDifferences } from "./differences.ts";
import { type Observation, observeNamespace, observeResponse } from "./observe.ts";

/** What Kubernetes did in each step of a case. */
export type CaseRecord = readonly { readonly response: Observation; readonly state: Observation }[];

const POLL_MS = 1000;
/** A recording takes a state as final once it has not changed in this many polls. */
const STABLE_POLLS = 4;
const SETTLE_TIMEOUT_MS = 120_000;

/** Reads a gzipped JSON file of records by case name. */
export function readRecording(path: string): Readonly<Record<string, CaseRecord>> {
  return JSON.parse(gunzipSync(readFileSync(path)).toString());
}

/** Runs a case on Kubernetes, and returns the responses and the settled states. */
export function recordCase(client: KubeClient, name: string): Promise<CaseRecord> {
  return runSteps(client, name, async ({ isSettled }, _at, observe) => {
    const deadline = performance.now() + SETTLE_TIMEOUT_MS;
    let state = await observe();
    for (let stable = 0; stable < STABLE_POLLS; ) {
      if (performance.now() > deadline)
        throw new Error(`${name} did not settle: ${JSON.stringify(state)}`);
      await sleep(POLL_MS);
      const next = await observe();
      stable = isDeepStrictEqual(next, state) && isSettled?.(next) ? stable + 1 : 0;
      state = next;
    }
    return state;
  });
}

/** Runs a case on Kvorum, waits for each recorded state, and lists the differences. */
export async function replayCase(
  client: KubeClient,
  name: string,
  record: CaseRecord,
  timeoutMs = SETTLE_TIMEOUT_MS,
): Promise<readonly string[]> {
  const actual = await runSteps(client, name, async (_step, at, observe) => {
    const deadline = performance.now() + timeoutMs;
    for (;;) {
      const state = await observe();
      if (
        listDifferences(record[at]?.state ?? {}, state).length === 0 ||
        performance.now() > deadline
      )
        return state;
      await sleep(POLL_MS);
    }
  });
  return actual.flatMap(({ response, state }, at) =>
    listDifferences(
      { ...record[at]?.response, ...record[at]?.state },
      { ...response, ...state },
    ).map((difference) => `${name}, step ${at + 1}: ${difference}`),
  );
}

/** Sends the requests of a case in a new namespace. `settle` returns the state after a step. */
async function runSteps(
  client: KubeClient,
  name: string,
  settle: (step: Step, at: number, observe: () => Promise<Observation>) => Promise<Observation>,
): Promise<CaseRecord> {
  const namespace = `${name}-${randomBytes(3).toString("hex")}`;
  const path = `/api/v1/namespaces/${namespace}`;
  const body = { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } };
  await client.send({ method: "POST", path: "/api/v1/namespaces", body });
  try {
    // Kubernetes refuses pods until their service account exists.
    const account = { method: "GET", path: `${path}/serviceaccounts/default` } as const;
    await until(
      `${namespace} has its account`,
      async () => (await client.send(account)).code === 200,
      SETTLE_TIMEOUT_MS,
    );
    const results: CaseRecord[number][] = [];
    for (const [at, step] of buildSteps(name, namespace).entries()) {
      const { request, kinds } = step;
      // The response to a change also shows a status, which depends on timing.
      const response = observeResponse(
        await client.send(request),
        namespace,
        request.method === "POST",
      );
      const state =
        kinds && (await settle(step, at, () => observeNamespace(client, namespace, kinds)));
      results.push({ response, state: state ?? {} });
    }
    return results;
  } finally {
    await client.send({ method: "DELETE", path });
  }
}
