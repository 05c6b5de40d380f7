import type { HttpClientRequest, OutboundHttpClient } from "../../../src/lib/platform/index.ts";

export const HEARTBEAT_URL = "http://hook/alive";

export class Webhook implements OutboundHttpClient {
  /** The starts (`+ID`) and ends (`-ID`) that the webhook has accepted, with their message IDs. */
  readonly received: { readonly event: string; readonly messageId: string }[] = [];
  /** With `mute`, the webhook accepts a message, but its response never arrives. */
  state: "up" | "down" | "mute" = "up";
  heartbeats = 0;
  /** The latest request body for each URL. */
  readonly bodies = new Map<string, string>();

  list(id: string): string {
    return this.received.map(({ event }) => (event.slice(1) === id ? event[0] : "")).join("");
  }

  async request({
    url,
    body = new Uint8Array(),
  }: HttpClientRequest): ReturnType<OutboundHttpClient["request"]> {
    if (url === HEARTBEAT_URL) this.heartbeats += 1;
    const text = Buffer.from(body).toString() || "{}";
    this.bodies.set(url, text);
    const { ID: messageId, Problems = [], Resolved = [] } = JSON.parse(text);
    if (this.state !== "down") {
      for (const { ID } of Problems) this.received.push({ event: `+${ID}`, messageId });
      for (const { ID } of Resolved) this.received.push({ event: `-${ID}`, messageId });
    }
    if (this.state === "mute") return new Promise(() => undefined);
    const status = this.state === "up" ? 200 : 503;
    return {
      status,
      statusText: "",
      headers: {},
      body: { retained: Buffer.alloc(0), totalBytes: 0 },
    };
  }
}
