import {
  type Clock,
  getRetryAfterMs,
  type OutboundHttpClient,
  redactUrlParts,
} from "../../lib/platform/index.ts";
import { assertNever } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { ReceiverSpec } from "../../model/index.ts";
import type { Delivery } from "./courier.ts";
import {
  buildMessage,
  formatNtfyBody,
  formatPlainText,
  formatSlackBody,
  formatWebhookBody,
  type Message,
  shortenMessage,
} from "./formats.ts";
import { DELIVERY_TIMEOUT_MS, MAX_RESPONSE_BYTES, MAX_SHOWN_RESPONSE_LENGTH } from "./limits.ts";
import type { Notice } from "./planner.ts";
import { toSingleLine } from "./sightings.ts";

/** The statuses with which a receiver objects to the content or the size of a message. */
const REFUSAL_STATUSES = [400, 413, 422];

/** Sends a message in the format and over the protocol of its receiver. */
export class MessageSender {
  readonly #web: OutboundHttpClient | undefined;
  readonly #datacenter: string;
  readonly #clock: Clock;

  constructor(web: OutboundHttpClient | undefined, datacenter: string, clock: Clock) {
    this.#web = web;
    this.#datacenter = datacenter;
    this.#clock = clock;
  }

  /** Sends a message, and then its short form if it is refused. Rejects only if `signal` aborts. */
  async send(
    spec: ReceiverSpec,
    notices: readonly Notice[],
    signal: AbortSignal,
  ): Promise<Delivery> {
    signal.throwIfAborted();
    const message = buildMessage(notices, { datacenter: this.#datacenter, uiUrl: spec.uiUrl });
    let result: Delivery;
    try {
      result = await this.#deliver(spec, message, signal);
      if (result.isRefused) result = await this.#deliver(spec, shortenMessage(message), signal);
    } catch (error) {
      if (!(error instanceof KvorumError) || signal.aborted) throw error;
      // The HTTP client's message begins with the method and the URL.
      result = { Delivered: false, Response: error.message.replace(/^(Get|Post) "\S*": /, "") };
    }
    const redacted = redactUrlParts(result.Response, spec.url, spec.secret);
    const Response = toSingleLine(redacted, MAX_SHOWN_RESPONSE_LENGTH);
    return { ...result, Response };
  }

  async #deliver(spec: ReceiverSpec, message: Message, signal: AbortSignal): Promise<Delivery> {
    switch (spec.type) {
      case "webhook":
        return this.#request(spec, formatWebhookBody(message), signal);
      case "slack":
        return this.#request(spec, formatSlackBody(message), signal);
      case "ntfy": {
        // ntfy takes JSON at its root, and the topic in the body.
        const url = new URL(spec.url);
        const topicAt = url.pathname.lastIndexOf("/") + 1;
        const body = formatNtfyBody(message, url.pathname.slice(topicAt));
        url.pathname = url.pathname.slice(0, topicAt);
        return this.#request({ ...spec, url: url.href }, body, signal);
      }
      case "email": {
        const { sendEmail } = await import("./email.ts");
        return sendEmail(spec, { subject: message.title, text: formatPlainText(message) }, signal);
      }
      case "heartbeat":
        return this.#request(spec, undefined, signal);
      default:
        return assertNever(spec.type);
    }
  }

  /** Posts a JSON body, or sends a GET request if there is none. */
  async #request(
    { url, secret }: ReceiverSpec,
    json: object | undefined,
    signal: AbortSignal,
  ): Promise<Delivery> {
    if (this.#web === undefined) throw new KvorumError("unavailable", "no HTTP client");
    const body = json && Buffer.from(JSON.stringify(json));
    const headers: [string, string][] = [["User-Agent", "Kvorum"]];
    if (body !== undefined)
      headers.push(["Content-Type", "application/json"], ["Content-Length", `${body.length}`]);
    if (secret !== undefined) headers.push(["Authorization", `Bearer ${secret}`]);
    const response = await this.#web.request({
      method: body === undefined ? "GET" : "POST",
      url,
      headers,
      ...(body && { body }),
      // A redirect would drop the body, or take the secret to another host.
      followRedirects: false,
      timeoutMs: DELIVERY_TIMEOUT_MS,
      keepBytes: MAX_RESPONSE_BYTES,
      signal,
    });
    const text = response.body.retained.toString().trim();
    const retryAfterMs = getRetryAfterMs(response.headers, this.#clock.wall());
    return {
      Delivered: response.status >= 200 && response.status < 300,
      Response: `${response.status} ${response.statusText}${text === "" ? "" : `: ${text}`}`,
      ...(body && REFUSAL_STATUSES.includes(response.status) && { isRefused: true }),
      ...(retryAfterMs > 0 && { retryAfterMs }),
    };
  }
}
