import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type {
  EngineResponse,
  NodeSpec,
  ServiceSpec,
} from "../../../../src/model/workload/index.ts";
import { sendSwarmRequest } from "../../../../src/workloads/api/docker/swarm/index.ts";
import { buildCallOptions, type Connection } from "./connection.ts";

interface Inspected<Spec> {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: Spec;
}

/** Sends the Engine API requests of the `docker` command line. */
export class SwarmClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Sends a request such as `GET /services?status=1`, and returns the body of its response. */
  async request<T>(line: string, body?: object): Promise<T> {
    const response = await this.#send(line, body);
    if (response.status < 300) return response.body as T;
    const code = response.status === 404 ? "not-found" : "bad-request";
    throw new KvorumError(code, `${response.status} ${JSON.stringify(response.body)}`);
  }

  /** Creates a service from a spec in Docker's format, or replaces its spec. */
  async applyService<Spec extends { readonly Name: string }>(spec: Spec): Promise<void> {
    const { status } = await this.#send(`GET /services/${spec.Name}`);
    if (status === 404) await this.request("POST /services/create", spec);
    else await this.updateService(spec.Name, () => spec);
  }

  async updateService(name: string, edit: (spec: ServiceSpec) => object): Promise<void> {
    await this.#update(`/services/${name}`, edit);
  }

  async rollBackService(name: string): Promise<void> {
    await this.#update<ServiceSpec>(`/services/${name}`, (spec) => spec, "&rollback=previous");
  }

  async removeService(name: string): Promise<void> {
    await this.request(`DELETE /services/${name}`);
  }

  async updateNode(id: string, changes: Partial<NodeSpec>): Promise<void> {
    await this.#update<NodeSpec>(`/nodes/${id}`, (spec) => ({ ...spec, ...changes }));
  }

  async #update<Spec>(path: string, edit: (spec: Spec) => object, query = ""): Promise<void> {
    const { Version, Spec } = await this.request<Inspected<Spec>>(`GET ${path}`);
    await this.request(`POST ${path}/update?version=${Version.Index}${query}`, edit(Spec));
  }

  #send(line: string, input?: object): Promise<EngineResponse> {
    const [method = "", path = "", query = ""] = line.split(/[ ?]/);
    const body: unknown = input && JSON.parse(JSON.stringify(input));
    const request = { method, path, query, version: "1.41", body, node: "", registryAuth: "" };
    const { backend, clock } = this.#connection;
    return sendSwarmRequest(backend, request, buildCallOptions(this.#connection), clock);
  }
}
