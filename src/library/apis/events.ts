import { type Client, type Indexed, rejectEmptyFields } from "../../api/client/index.ts";
import { encodeName, type ReadOptions, type RequestOptions, read, write } from "./request.ts";

export interface UserEvent {
  readonly ID: string;
  readonly Name: string;
  readonly Payload: Buffer;
  /** The event's Lamport time. */
  readonly LTime: number;
}

export interface FireOptions extends RequestOptions {
  /** Regular expressions that select the agents that receive the event. `tag` needs `service`. */
  readonly node?: string;
  readonly service?: string;
  readonly tag?: string;
}

const FILTERS = ["node", "service", "tag"];

type EncodedEvent = Omit<UserEvent, "Payload"> & { readonly Payload: string | null };

/** User events, which gossip delivers to all agents on a best-effort basis. */
export class EventApi {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Sends an event, and returns its ID. */
  async fire(
    name: string,
    payload: Uint8Array | string = "",
    options: FireOptions = {},
  ): Promise<string> {
    rejectEmptyFields("An event", options, FILTERS);
    const { node, service, tag } = options;
    const path = `/v1/event/fire/${encodeName("event's name", name)}`;
    const request = { path, query: { node, service, tag }, body: payload };
    return (await write<EncodedEvent>(this.#client, request, options, FILTERS)).ID;
  }

  /** Lists the events that the agent received most recently, oldest first. */
  async list(
    options: ReadOptions & { readonly name?: string } = {},
  ): Promise<Indexed<readonly UserEvent[]>> {
    const query = { name: options.name };
    const { value, index } = await read<readonly EncodedEvent[]>(
      this.#client,
      "/v1/event/list",
      options,
      query,
    );
    const decode = (event: EncodedEvent): UserEvent => ({
      ...event,
      Payload: Buffer.from(event.Payload ?? "", "base64"),
    });
    return { value: value.map(decode), index };
  }
}
