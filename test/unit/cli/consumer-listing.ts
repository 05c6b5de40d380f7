import assert from "node:assert/strict";
import type { ListedConsumer } from "../../../src/lib/util/consumers.ts";
import { until } from "../../support/until.ts";
import { json } from "../api/consul/acl-agent.ts";

/** Lists the consumers of a subject, which is a query such as `key=a`. */
export async function listConsumers(subject: string): Promise<readonly ListedConsumer[]> {
  return (await json(`GET consumers?${subject}`)).Consumers;
}

/** Waits until the only consumer of a subject has a state, or has failed for a cause. */
export function waitForConsumer(subject: string, stateOrCause: string): Promise<ListedConsumer> {
  return until(`the consumer of ${subject} is ${stateOrCause}`, async () => {
    const consumers = await listConsumers(subject);
    const states = consumers.map(({ State, Problem }) => Problem?.Cause ?? State);
    assert.deepEqual(states, [stateOrCause], JSON.stringify(consumers));
    return consumers[0];
  });
}

/** Creates a token with these rules. */
export async function createReader(
  name: string,
  rules: string,
): Promise<{ readonly AccessorID: string; readonly SecretID: string }> {
  await json("PUT acl/policy", { Name: name, Rules: rules });
  return json("PUT acl/token", { Policies: [{ Name: name }] });
}
