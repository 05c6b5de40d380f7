import { inspect } from "node:util";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import {
  buildResourcePutChange,
  getResource,
  listResources,
} from "../../../../../src/model/index.ts";
import {
  type AnyKubeObject,
  type BuiltInKind,
  formatTime,
  getApiVersion,
  type KubeObjectOfKind,
  RESOURCE_KINDS,
} from "../../../../../src/model/kubernetes/index.ts";
import {
  getSchemaForKind,
  normalizeObject,
} from "../../../../../src/model/kubernetes/schema/index.ts";
import type { OrchestratorContext } from "../../../../../src/server/index.ts";
import { createDefaultNetworks } from "../../../../../src/workloads/orchestrator/control/networks/defaults.ts";
import { KubernetesController } from "../../../../../src/workloads/orchestrator/kubernetes/controller.ts";
import { RoutingTablePublisher } from "../../../../../src/workloads/orchestrator/routing/routing-publisher.ts";
import { FakeSwarm, type FakeSwarmOptions } from "../support/fake-swarm.ts";

/** Loads what the controllers import on demand, because virtual time does not wait for a file. */
async function loadLazyModules(): Promise<void> {
  await import("../../../../../src/workloads/orchestrator/kubernetes/registry/validation/index.ts");
  await import("../../../../../src/workloads/orchestrator/kubernetes/webhooks/expressions.ts");
  await import("../../../../../src/workloads/orchestrator/kubernetes/webhooks/policies.ts");
}

/** An in-memory swarm with the Kubernetes controllers. */
export class KubeSwarm extends FakeSwarm {
  #term: Scope | undefined;
  #uids = 0;
  /** The namespace of `apply`, `delete` and `get`. */
  namespace = "default";
  /** Replaces parts of the context of the Kubernetes controllers that start from now on. */
  overrides: Partial<OrchestratorContext> = {};
  /** Receives the nodes' reports of closed ports. */
  readonly ports = new RoutingTablePublisher(this.context);

  static async start(options: FakeSwarmOptions = {}): Promise<KubeSwarm> {
    await loadLazyModules();
    const swarm = new KubeSwarm(options);
    swarm.addCluster();
    swarm.write(createDefaultNetworks(swarm.context.platform.random));
    swarm.addNode("n1");
    swarm.addNode("n2");
    swarm.restartControllers();
    await swarm.run(300);
    return swarm;
  }

  restartControllers(): void {
    void this.#term?.[Symbol.asyncDispose]();
    const fail = (message: string, fields?: unknown): never => {
      throw new Error(`${message} ${inspect(fields)}`);
    };
    this.#term = new Scope((_name, error) => {
      throw error;
    });
    const logger = { ...this.context.logger, warn: fail };
    const context = { ...this.context, logger, ...this.overrides };
    this.#term.spawn("kubernetes", (signal) =>
      new KubernetesController(context, undefined, this.ports, this.controllers.quotaWaits).run(
        signal,
      ),
    );
  }

  /** Creates an object. If the object exists, replaces the given top-level fields. */
  apply(kind: BuiltInKind, name: string, fields: object, metadata: object = {}): void {
    const before = this.get(kind, name);
    const apiVersion = getApiVersion(kind);
    const header = {
      name,
      ...(RESOURCE_KINDS[kind].namespaced && { namespace: this.namespace }),
      uid: `uid-${++this.#uids}`,
      creationTimestamp: formatTime(this.clock.wall()),
      ...before?.metadata,
      generation: (before?.metadata.generation ?? 0) + 1,
      ...metadata,
    };
    const input = { ...before, ...fields, apiVersion, kind, metadata: header };
    const object: object = normalizeObject(input, getSchemaForKind(apiVersion, kind));
    this.write([{ ...buildResourcePutChange(object as AnyKubeObject, 0), seen: undefined }]);
  }

  /** Deletes an object as the API server does. */
  delete(kind: BuiltInKind, name: string, finalizers?: readonly string[]): void {
    const id = `${kind}/${RESOURCE_KINDS[kind].namespaced ? this.namespace : ""}/${name}`;
    const waits =
      kind === "Pod" ||
      kind === "Namespace" ||
      finalizers !== undefined ||
      this.get(kind, name)?.metadata.finalizers !== undefined;
    if (!waits) this.write([{ table: "resources", seen: undefined, delete: id }]);
    else
      this.apply(
        kind,
        name,
        {},
        { deletionTimestamp: formatTime(this.clock.wall()), ...(finalizers && { finalizers }) },
      );
  }

  get<K extends BuiltInKind>(kind: K, name: string): KubeObjectOfKind<K> | undefined {
    return getResource(
      this.view.resources,
      kind,
      RESOURCE_KINDS[kind].namespaced ? this.namespace : "",
      name,
    )?.object;
  }

  list<K extends BuiltInKind>(kind: K): readonly KubeObjectOfKind<K>[] {
    return listResources(this.view.resources, kind).map(({ object }) => object);
  }

  names(kind: BuiltInKind): readonly string[] {
    return this.list(kind).map(({ metadata }) => metadata.name);
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.#term?.[Symbol.asyncDispose]();
    await super[Symbol.asyncDispose]();
  }
}

export function buildTemplate(image: string, spec: object = {}) {
  return {
    metadata: { labels: { app: "web" } },
    spec: { containers: [{ name: "main", image }], ...spec },
  };
}

export function buildWorkload(image: string, spec: object = {}) {
  return {
    spec: { selector: { matchLabels: { app: "web" } }, template: buildTemplate(image), ...spec },
  };
}
