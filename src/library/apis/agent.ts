import { type Client, rejectEmptyFields } from "../../api/client/index.ts";
import { encodeName, type ReadOptions, type RequestOptions, send, write } from "./request.ts";
import type {
  CheckDefinition,
  CheckStatus,
  HealthCheck,
  Member,
  Service,
  ServiceDefinition,
} from "./types.ts";

type FilterOptions = RequestOptions & Pick<ReadOptions, "filter">;

interface OwnerOptions extends RequestOptions {
  /** Identifies one of the processes that share an instance. Consul ignores it. */
  readonly owner?: string | undefined;
}

/** The services and checks of the agent that the client is connected to. */
export class AgentApi {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Lists the members of the agent's gossip pool. */
  members(options: RequestOptions = {}): Promise<readonly Member[]> {
    return this.#get("members", options);
  }

  /** Returns the agent's services by ID. */
  services(options: FilterOptions = {}): Promise<Readonly<Record<string, Service>>> {
    return this.#get("services", options);
  }

  /** Returns the agent's checks by ID. */
  checks(options: FilterOptions = {}): Promise<Readonly<Record<string, HealthCheck>>> {
    // Each heartbeat of a registration starts with this read.
    return this.#get("checks", options, { urgent: true });
  }

  /** Registers a service, or replaces the one with the same ID together with its checks. */
  async registerService(service: ServiceDefinition, options: OwnerOptions = {}): Promise<void> {
    const query = { "replace-existing-checks": "true", owner: options.owner };
    await write(
      this.#client,
      { path: "/v1/agent/service/register", query, body: service },
      options,
      ["owner"],
    );
  }

  /** Removes a service and its checks. */
  async deregisterService(id: string, options: OwnerOptions = {}): Promise<void> {
    const path = `/v1/agent/service/deregister/${encodeName("service ID", id)}`;
    await write(this.#client, { path, query: { owner: options.owner } }, options, ["owner"]);
  }

  /** Registers a check of the node, or of the service named by `ServiceID`. */
  async registerCheck(
    check: CheckDefinition & {
      readonly Name: string;
      readonly ID?: string;
      readonly ServiceID?: string;
    },
    options: RequestOptions = {},
  ): Promise<void> {
    rejectEmptyFields("A check", check, ["ServiceID"]);
    await write(this.#client, { path: "/v1/agent/check/register", body: check }, options);
  }

  /** Removes a check. */
  async deregisterCheck(id: string, options: RequestOptions = {}): Promise<void> {
    const path = `/v1/agent/check/deregister/${encodeName("check ID", id)}`;
    await write(this.#client, { path }, options);
  }

  /** Reports the result of a TTL check, and restarts its TTL. */
  async updateCheck(
    id: string,
    result: { readonly Status: CheckStatus; readonly Output?: string },
    options: OwnerOptions = {},
  ): Promise<void> {
    const path = `/v1/agent/check/update/${encodeName("check ID", id)}`;
    const query = { owner: options.owner };
    await write(this.#client, { path, query, body: result, urgent: true }, options, ["owner"]);
  }

  /** Turns maintenance mode on or off, for the service named by `serviceId` or for the node. */
  async setMaintenance(
    enable: boolean,
    options: RequestOptions & { readonly serviceId?: string; readonly reason?: string } = {},
  ): Promise<void> {
    const { serviceId, reason } = options;
    rejectEmptyFields("setMaintenance", options, ["serviceId"]);
    const path =
      serviceId === undefined
        ? "/v1/agent/maintenance"
        : `/v1/agent/service/maintenance/${encodeURIComponent(serviceId)}`;
    const query = { enable: String(enable), reason };
    await write(this.#client, { path, query }, options, ["serviceId", "reason"]);
  }

  async #get<T>(
    name: string,
    options: FilterOptions,
    { urgent = false }: { readonly urgent?: boolean } = {},
  ): Promise<T> {
    const path = `/v1/agent/${name}`;
    const query = { filter: options.filter };
    return (await send<T>(this.#client, { method: "GET", path, query, urgent }, options)).value;
  }
}
