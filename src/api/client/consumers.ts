import type { ConsumerList, ConsumerSubject } from "../../lib/util/consumers.ts";
import { asJsonObject } from "../../lib/util/json.ts";
import type { CallOptions, Client } from "./client.ts";

/** Lists the cluster's consumers of a subject, or all that the token may see. */
export async function listConsumers(
  client: Client,
  subject: ConsumerSubject | undefined,
  options: CallOptions = {},
): Promise<ConsumerList> {
  const query = { ...options.query, ...(subject && { [subject.Kind]: subject.Name }) };
  const list: unknown = await client.json("GET", "/v1/consumers", { ...options, query });
  // The cast is safe because only Kvorum's agents serve this route.
  return list as ConsumerList;
}

/** Lets the consumers that have rejected a prefix try it again, and returns their number. */
export async function retryConsumers(client: Client, prefix: string): Promise<number> {
  const { Count } = asJsonObject(
    await client.json("PUT", "/v1/consumers/retry", { query: { prefix } }),
  );
  return Number(Count);
}
