import {
  type Client,
  type ExternalService,
  type Indexed,
  normalizeFieldCase,
  registerExternalService,
  rejectEmptyFields,
  rejectUnknownFields,
  requireName,
} from "../../api/client/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { REQUEST_OPTIONS, type ReadOptions, type RequestOptions, read, write } from "./request.ts";
import type {
  CatalogNode,
  CatalogService,
  CheckStatus,
  HealthCheck,
  Metadata,
  NodeServices,
  Service,
  ServiceHealth,
} from "./types.ts";

export interface InstanceOptions extends ReadOptions {
  /** Selects the instances that have all of these tags. */
  readonly tags?: readonly string[] | undefined;
  /** Sorts by round-trip time from this node, or from the agent with `_agent`. */
  readonly near?: string | undefined;
}

/** A node that has no agent, optionally with a service and checks. */
export interface CatalogRegistration {
  readonly Node: string;
  readonly Address: string;
  readonly NodeMeta?: Metadata;
  readonly Service?: Partial<Service> & { readonly Service: string };
  readonly Checks?: readonly Partial<HealthCheck>[];
}

/** The nodes and services of the whole datacenter, regardless of their health. */
export class CatalogApi {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Lists the known datacenters, nearest first. */
  async datacenters(options: RequestOptions = {}): Promise<readonly string[]> {
    return (await read<readonly string[]>(this.#client, "/v1/catalog/datacenters", options)).value;
  }

  /** Lists all nodes. */
  nodes(options: ReadOptions = {}): Promise<Indexed<readonly CatalogNode[]>> {
    return read(this.#client, "/v1/catalog/nodes", options);
  }

  /** Returns a node with its services by ID. The value is `null` if the node does not exist. */
  node(name: string, options: ReadOptions = {}): Promise<Indexed<NodeServices | null>> {
    return read(this.#client, `/v1/catalog/node/${encodeURIComponent(name)}`, options);
  }

  /** Returns the tags of each service by its name. */
  services(
    options: ReadOptions = {},
  ): Promise<Indexed<Readonly<Record<string, readonly string[]>>>> {
    return read(this.#client, "/v1/catalog/services", options);
  }

  /** Lists the instances of a service. */
  service(
    name: string,
    options: InstanceOptions = {},
  ): Promise<Indexed<readonly CatalogService[]>> {
    const path = `/v1/catalog/service/${encodeURIComponent(name)}`;
    return read(this.#client, path, options, { tag: options.tags, near: options.near });
  }

  /** Registers a node that has no agent. To register with an agent, use `agent.registerService`. */
  async register(registration: CatalogRegistration, options: RequestOptions = {}): Promise<void> {
    await write(this.#client, { path: "/v1/catalog/register", body: registration }, options);
  }

  /**
   * Registers a service that the agents with `enable_external_checks` check. Returns its node's name.
   */
  async registerExternal(service: ExternalService, options: RequestOptions = {}): Promise<string> {
    rejectUnknownFields("registerExternal", options, REQUEST_OPTIONS);
    const { signal, timeoutMs } = options;
    const limits = { ...(signal && { signal }), ...(timeoutMs !== undefined && { timeoutMs }) };
    return registerExternalService(this.#client, service, limits);
  }

  /** Removes a service or a check, or the whole node if neither is named. */
  async deregister(
    target: { readonly Node: string; readonly ServiceID?: string; readonly CheckID?: string },
    options: RequestOptions = {},
  ): Promise<void> {
    validateTarget(normalizeFieldCase(target, ["Node", "ServiceID", "CheckID"]));
    await write(this.#client, { path: "/v1/catalog/deregister", body: target }, options);
  }
}

/** Throws `BadRequestError` if a misnamed or empty ID would remove the whole node. */
function validateTarget(target: { readonly Node: string }): void {
  const subject = "A deregistration";
  requireName("node", target.Node);
  rejectUnknownFields(subject, target, ["Node", "ServiceID", "CheckID", "Datacenter"]);
  rejectEmptyFields(subject, target, Object.keys(target));
  if ("ServiceID" in target && "CheckID" in target)
    throw new BadRequestError(`${subject} takes either ServiceID or CheckID`);
}

/** The health of the datacenter's nodes and services. */
export class HealthApi {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /**
   * Lists the instances of a service with their checks, or only the healthy ones with `passing`.
   */
  service(
    name: string,
    options: InstanceOptions & { readonly passing?: boolean } = {},
  ): Promise<Indexed<readonly ServiceHealth[]>> {
    const { tags, near, passing } = options;
    const path = `/v1/health/service/${encodeURIComponent(name)}`;
    return read(this.#client, path, options, { tag: tags, near, passing });
  }

  /** Lists the checks of a service's instances. */
  checks(service: string, options: ReadOptions = {}): Promise<Indexed<readonly HealthCheck[]>> {
    return read(this.#client, `/v1/health/checks/${encodeURIComponent(service)}`, options);
  }

  /** Runs a prepared query, given by name or ID, and lists the instances that it selects. */
  async query(
    name: string,
    options: ReadOptions & { readonly near?: string; readonly limit?: number } = {},
  ): Promise<readonly ServiceHealth[]> {
    type Result = { readonly Nodes: readonly ServiceHealth[] | null };
    const path = `/v1/query/${encodeURIComponent(name)}/execute`;
    const query = { near: options.near, limit: options.limit?.toString() };
    return (await read<Result>(this.#client, path, options, query)).value.Nodes ?? [];
  }

  /** Lists the checks of a node and of its services. */
  node(name: string, options: ReadOptions = {}): Promise<Indexed<readonly HealthCheck[]>> {
    return read(this.#client, `/v1/health/node/${encodeURIComponent(name)}`, options);
  }

  /** Lists the checks that have a status. */
  state(
    status: CheckStatus | "any",
    options: ReadOptions = {},
  ): Promise<Indexed<readonly HealthCheck[]>> {
    return read(this.#client, `/v1/health/state/${status}`, options);
  }
}
