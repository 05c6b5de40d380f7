import { readFile } from "node:fs/promises";
import { Agent } from "node:https";
import acme from "acme-client";
import type { AcmeSettings } from "../../model/workload/index.ts";
import {
  AcmeError,
  type AcmeSession,
  type OrderProgress,
  type PendingChallenge,
} from "./authority.ts";
import { MAX_RESPONSE_BYTES } from "./limits.ts";

/** Opens a session with `acme-client`. Its HTTP client is global, so sessions must not overlap. */
export async function openAcmeSession(
  { email, directory, caFile }: AcmeSettings,
  accountKey: string,
  signal: AbortSignal,
): Promise<AcmeSession> {
  const httpsAgent = new Agent(caFile === "" ? {} : { ca: await readFile(caFile) });
  // The library's interceptors would retry in memory, also after this server's leadership ends.
  const { request, response } = acme.axios.interceptors;
  request.clear();
  response.clear();
  request.use((config) =>
    Object.assign(config, { httpsAgent, signal, maxContentLength: MAX_RESPONSE_BYTES }),
  );
  response.use((reply) => {
    if (reply.status < 400) return reply;
    const error = toAcmeError(reply.data, `status ${reply.status}`, reply.headers["retry-after"]);
    // The library repeats such a request with a fresh nonce.
    if (error.code === "badNonce") return reply;
    throw error;
  });
  const client = new acme.Client({ directoryUrl: directory, accountKey });
  await client.createAccount({ termsOfServiceAgreed: true, contact: [`mailto:${email}`] });
  return new LibrarySession(client);
}

class LibrarySession implements AcmeSession {
  readonly #client: acme.Client;

  constructor(client: acme.Client) {
    this.#client = client;
  }

  async createOrder(host: string): Promise<string> {
    return (await this.#client.createOrder({ identifiers: [{ type: "dns", value: host }] })).url;
  }

  async getProgress(orderUrl: string): Promise<OrderProgress> {
    const order = await this.#getOrder(orderUrl);
    const { status } = order;
    if (status === "ready" || status === "processing") return { status };
    if (status === "valid")
      return { status, certificate: await this.#client.getCertificate(order) };
    const [authorization] = await this.#client.getAuthorizations(order);
    const challenge = authorization?.challenges.find(({ type }) => type === "http-01");
    if (status !== "pending") throw toAcmeError(challenge?.error ?? order.error, "invalid order");
    if (authorization?.status !== "pending") return { status };
    if (challenge === undefined) throw new AcmeError("", "the CA offers no HTTP-01 challenge");
    if (challenge.status !== "pending") return { status };
    const keyAuthorization = await this.#client.getChallengeKeyAuthorization(challenge);
    return { status, challenge: { url: challenge.url, token: challenge.token, keyAuthorization } };
  }

  async requestValidation({ url, token }: PendingChallenge): Promise<void> {
    await this.#client.completeChallenge({ type: "http-01", status: "pending", url, token });
  }

  async finalize(orderUrl: string, csr: string): Promise<void> {
    await this.#client.finalizeOrder(await this.#getOrder(orderUrl), csr);
  }

  #getOrder(url: string): Promise<acme.Order> {
    // The library reads only the URL.
    return this.#client.getOrder({ url } as acme.Order);
  }
}

/** Decodes a problem document. `fallback` describes a failure that has none. */
function toAcmeError(problem: unknown, fallback: string, retryAfter?: unknown): AcmeError {
  const { type = "", detail = fallback }: Readonly<Record<string, unknown>> = Object(problem);
  const code = String(type).replace("urn:ietf:params:acme:error:", "");
  return new AcmeError(code, String(detail), String(retryAfter ?? ""));
}
