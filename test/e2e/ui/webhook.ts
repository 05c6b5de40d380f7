import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";

interface SentProblem {
  readonly ID: string;
  readonly Headline: string;
  readonly URL: string;
}

interface Message {
  readonly Title: string;
  readonly Problems: readonly SentProblem[];
  readonly Resolved: readonly SentProblem[];
}

interface Webhook extends Disposable {
  readonly url: string;
  readonly messages: readonly Message[];
}

/** Starts a receiver of notifications that records them. */
export async function startWebhook(address: string): Promise<Webhook> {
  const messages: Message[] = [];
  const server = createServer(async (request, response) => {
    messages.push((await json(request)) as Message);
    response.end();
  });
  await once(server.listen(0, address), "listening");
  return {
    url: `http://${address}:${(server.address() as AddressInfo).port}/hook`,
    messages,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
