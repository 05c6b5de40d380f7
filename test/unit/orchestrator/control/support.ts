import type { EngineResponse } from "../../../../src/model/index.ts";
import { requestHandler } from "../../../../src/orchestrator/control/index.ts";
import { FakeSwarm } from "../support/fake-swarm.ts";

export interface AskOptions {
  readonly version?: string;
  readonly acceptsBytes?: boolean;
  readonly registryAuth?: string;
  /** The node that is asked. */
  readonly node?: string;
  /** Why published ports are closed on it. */
  readonly fault?: string;
}

/** Docker's API on a swarm in memory. */
export class ApiSwarm extends FakeSwarm {
  #portFault = "";
  readonly #handle = requestHandler(this.context, { portFault: () => this.#portFault });

  /** `line`: `GET /services/web?insertDefaults=true`. */
  async ask(line: string, body?: unknown, { fault = "", ...more }: AskOptions = {}): Promise<EngineResponse> {
    const [method = "", target = ""] = line.split(/ (.*)/);
    const [path = "", query = ""] = target.split(/\?(.*)/);
    this.#portFault = fault;
    return await this.#handle({ method, path, query, version: "1.41", body, node: "leader", registryAuth: "", ...more });
  }

  /** What a request answers, which has to go well. */
  async got(line: string, body?: unknown): Promise<Answer> {
    const { status, body: answer } = await this.ask(line, body);
    if (status >= 300) throw new Error(`${line}: ${status} ${JSON.stringify(answer)}`);
    return answer as Answer;
  }

  /** Status and message of a refusal. */
  async refusal(line: string, body?: unknown): Promise<string> {
    const { status, body: answer } = await this.ask(line, body);
    return `${status} ${(answer as { readonly message?: string } | undefined)?.message}`;
  }
}

/** JSON of any shape, as a test looks at it. */
export interface Answer {
  readonly [name: string]: Answer & string & number & readonly Answer[];
}

/** The smallest service there is. */
export const smallest = (name: string, more: object = {}): Readonly<Record<string, unknown>> => ({
  Name: name,
  TaskTemplate: { ContainerSpec: { Image: "idle:1" } },
  Mode: { Replicated: { Replicas: 0 } },
  ...more,
});
