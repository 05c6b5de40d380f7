import type { Client } from "../../api/client/index.ts";
import { type RequestOptions, read } from "./request.ts";

/** The Raft status of the datacenter. It needs no token. */
export class StatusApi {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Returns the leader's address, or `undefined` while there is none. */
  async leader(options: RequestOptions = {}): Promise<string | undefined> {
    return (await read<string>(this.#client, "/v1/status/leader", options)).value || undefined;
  }

  /** Lists the addresses of the servers. */
  async peers(options: RequestOptions = {}): Promise<readonly string[]> {
    return (await read<readonly string[]>(this.#client, "/v1/status/peers", options)).value;
  }
}
