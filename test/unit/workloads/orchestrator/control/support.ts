import type { RpcBackend } from "../../../../../src/model/index.ts";
import type { EngineResponse } from "../../../../../src/model/workload/index.ts";
import {
  CONTROL_METHODS,
  type ControlMethod,
  type ControlRequest,
  type EngineRequest,
  type WorkloadQueryMethod,
} from "../../../../../src/model/workload/index.ts";
import {
  createEngineAdapter,
  sendSwarmRequest,
} from "../../../../../src/workloads/api/docker/swarm/index.ts";
import { handleControlRequest } from "../../../../../src/workloads/orchestrator/control/index.ts";
import { handleQuery } from "../../../../../src/workloads/orchestrator/index.ts";
import { ServiceTaskCounter } from "../../../../../src/workloads/orchestrator/queries/task-counts.ts";
import { FakeSwarm } from "../support/fake-swarm.ts";
import { summarize } from "../support/views.ts";

export interface ApiRequestOptions {
  readonly version?: string;
  readonly acceptsBytes?: boolean;
  readonly registryAuth?: string;
  /** The node that receives the request. */
  readonly node?: string;
  /** The error that the node reports for its published ports. */
  readonly fault?: string;
}

/** The Docker API on top of an in-memory swarm. */
export class ApiSwarm extends FakeSwarm {
  #portFault = "";
  readonly #sources = {
    context: this.context,
    taskCounts: new ServiceTaskCounter(),
    readObjectProblems: async () => summarize(this).objectProblems,
    ports: {
      getPortError: () => this.#portFault,
    },
  };

  /** Answers an agent's call as the leader does. */
  async #call(method: string, fields: { readonly request: EngineRequest }): Promise<unknown> {
    if (method === "Swarm.Request") return createEngineAdapter(this.#sources)(fields.request);
    if (method === "Network.List")
      return { value: [...this.view.networks.entries()].map(([, row]) => row) };
    if (!(method in CONTROL_METHODS))
      return handleQuery(this.#sources, method as WorkloadQueryMethod, fields as never);
    // Decode each request, as a server does when another agent sends it.
    const name = method as ControlMethod;
    const decoded: unknown = CONTROL_METHODS[name].request(fields, "request");
    return handleControlRequest(this.context, name, decoded as ControlRequest<ControlMethod>);
  }

  /** Sends a request such as `GET /services/web?insertDefaults=true`. */
  async request(
    line: string,
    body?: unknown,
    { fault = "", ...more }: ApiRequestOptions = {},
  ): Promise<EngineResponse> {
    const [method = "", target = ""] = line.split(/ (.*)/);
    const [path = "", query = ""] = target.split(/\?(.*)/);
    this.#portFault = fault;
    const defaults = { version: "1.41", node: "leader", registryAuth: "" };
    const request = { method, path, query, body, ...defaults, ...more };
    const backend = { call: this.#call.bind(this) } as unknown as RpcBackend;
    const options = { datacenter: "", token: "" };
    return await sendSwarmRequest(backend, request, options, this.context.platform.clock);
  }

  /** Sends a request and returns the response body. Throws unless it succeeds. */
  async requestOk(line: string, body?: unknown): Promise<JsonResponse> {
    const { status, body: response } = await this.request(line, body);
    if (status >= 300) throw new Error(`${line}: ${status} ${JSON.stringify(response)}`);
    return response as JsonResponse;
  }

  /** Sends a request and returns its status and error message. */
  async requestError(line: string, body?: unknown): Promise<string> {
    const { status, body: response } = await this.request(line, body);
    return `${status} ${(response as { readonly message?: string } | undefined)?.message}`;
  }
}

/** Loosely typed JSON for assertions. */
export interface JsonResponse {
  readonly [name: string]: JsonResponse & string & number & readonly JsonResponse[];
}

/** Builds a minimal service spec. */
export const minimalService = (
  name: string,
  more: object = {},
): Readonly<Record<string, unknown>> => ({
  Name: name,
  TaskTemplate: { ContainerSpec: { Image: "idle:1" } },
  Mode: { Replicated: { Replicas: 0 } },
  ...more,
});
