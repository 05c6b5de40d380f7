import type { IncomingMessage } from "node:http";
import { type CallOptions, Client, TransportError } from "../../../../src/api/client/index.ts";
import { AdvisingClient } from "../../../../src/cli/advising-client.ts";
import type { Terminal } from "../../../../src/cli/command.ts";
import type { WorldAgent } from "../interfaces.ts";

const SILENT_TERMINAL: Terminal = {
  env: {},
  write: () => undefined,
  print: () => undefined,
  error: () => undefined,
  input: async () => Buffer.alloc(0),
  onInterrupt: () => ({ [Symbol.dispose]: () => undefined }),
};

/** Reaches its machine's agent at any address, as a client of 127.0.0.1 does. */
export class LocalClient extends AdvisingClient {
  #isMuted = false;
  readonly #powerCuts: number;
  readonly #agent: WorldAgent;
  readonly #token: string;
  readonly #clients = new Map<string, Client>();

  constructor(agent: WorldAgent, token: string) {
    super({ address: agent.httpAddress, token }, SILENT_TERMINAL);
    this.#agent = agent;
    this.#token = token;
    this.#powerCuts = agent.disk.powerCuts;
  }

  get hasLostPower(): boolean {
    return this.#powerCuts !== this.#agent.disk.powerCuts;
  }

  get isMuted(): boolean {
    return this.#isMuted || this.hasLostPower;
  }

  /** Sends no further request, but leaves the connections open. */
  mute(): void {
    this.#isMuted = true;
  }

  override async open(
    method: string,
    path: string,
    options?: CallOptions,
  ): Promise<IncomingMessage> {
    if (this.isMuted) throw new TransportError("The process does not run", { cause: undefined });
    const address = this.#agent.httpAddress;
    const client = this.#clients.get(address) ?? new Client({ address, token: this.#token });
    this.#clients.set(address, client);
    return client.open(method, path, options);
  }

  override [Symbol.dispose](): void {
    this.mute();
    super[Symbol.dispose]();
    for (const client of this.#clients.values()) client[Symbol.dispose]();
  }
}
