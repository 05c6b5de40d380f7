import { createEngineAdapter } from "../../../../src/api/docker/swarm/index.ts";
import type { EngineResponse } from "../../../../src/model/workload/index.ts";
import { CONTROL_METHODS, type ControlRequest } from "../../../../src/model/workload/index.ts";
import { handleControlRequest } from "../../../../src/orchestrator/control/index.ts";
import { ServiceTaskCounter } from "../../../../src/orchestrator/queries/task-counts.ts";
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
  readonly #handle = createEngineAdapter({
    context: this.context,
    taskCounts: new ServiceTaskCounter(),
    readObjectProblems: async () => summarize(this).objectProblems,
    ports: {
      getPortError: () => this.#portFault,
    },
    // Decode each request, as a server does when another agent sends it.
    control: (method, request, checkHost) => {
      const options = { datacenter: "", token: "" };
      const decoded: unknown = CONTROL_METHODS[method].request({ ...request, options }, "request");
      return handleControlRequest(
        this.context,
        method,
        decoded as ControlRequest<typeof method>,
        checkHost,
      );
    },
  });

  /** Sends a request such as `GET /services/web?insertDefaults=true`. */
  async request(
    line: string,
    body?: unknown,
    { fault = "", ...more }: ApiRequestOptions = {},
  ): Promise<EngineResponse> {
    const [method = "", target = ""] = line.split(/ (.*)/);
    const [path = "", query = ""] = target.split(/\?(.*)/);
    this.#portFault = fault;
    return await this.#handle({
      method,
      path,
      query,
      version: "1.41",
      body,
      node: "leader",
      registryAuth: "",
      ...more,
    });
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
