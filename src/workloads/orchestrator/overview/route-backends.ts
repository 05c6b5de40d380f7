import { type Explanation, explain } from "../../../model/index.ts";
import {
  type EndpointPort,
  getTaskLabels,
  type Labels,
  listContainers,
  type RouteRule,
  SERVICE_OPTION_LABELS,
  type ServiceEndpointSpec,
  type TaskSpec,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { ProxyAccessIndex } from "../network-policy/proxy-access.ts";
import { isTaskTerminal } from "../plan/index.ts";
import { resolveBackend } from "../routing/ingress-resolver.ts";
import { SelectorIndex } from "../selector-index.ts";

/** Matches the paths that are meant as a wildcard or a regular expression. */
const PATH_PATTERN = /[*|]|\.\+|\]\+/;

/** Finds rules and ports whose backend cannot serve requests, however healthy the workloads are. */
export class RouteBackendChecker {
  readonly #view: WorkloadStateView;
  readonly #selectors = new SelectorIndex();
  readonly #access = new ProxyAccessIndex();
  readonly #pods = new Map<string, { readonly labels: Labels; readonly spec: TaskSpec }>();

  private constructor(view: WorkloadStateView) {
    this.#view = view;
  }

  /** Indexes the pods of a view, yielding after each one. */
  static *create(view: WorkloadStateView): Generator<void, RouteBackendChecker> {
    const checker = new RouteBackendChecker(view);
    let isNeeded = view.routes.size > 0;
    for (const [, { spec }] of view.endpoints.entries()) {
      isNeeded ||= spec.Ports.some((port) => listPublishedPorts(port).length > 0);
      yield;
    }
    if (!isNeeded) return checker;
    // Templates count too, because a workload that is scaled to zero is not a fault.
    for (const [id, { spec }] of view.services.entries())
      yield checker.#addPod(id, spec.TaskTemplate, spec.TaskTemplate.Labels ?? {});
    for (const [id, task] of view.tasks.entries()) {
      if (!isTaskTerminal(task)) checker.#addPod(id, task.spec, getTaskLabels(task));
      yield;
    }
    yield* checker.#access.load(view, checker.#selectors);
    return checker;
  }

  /** Returns why a rule's backend cannot serve requests, or `undefined` if it can. */
  findFault({ Host, Path, Backend, Options }: RouteRule): Explanation | undefined {
    const params = { name: `${Backend.Name}:${Backend.Port}`, address: `${Host || "*"}${Path}` };
    if (Options?.Closed === undefined && PATH_PATTERN.test(Path))
      return explain("route-path-literal", { address: params.address });
    const backend = resolveBackend(this.#view, Backend);
    if (backend === undefined) return explain("route-backend-missing", params);
    const endpoint = this.#view.endpoints.get(backend.id)?.spec;
    if (endpoint === undefined || endpoint.ApiServers !== undefined) return undefined;
    const { Ports, Selector, Backends } = endpoint;
    if (!Selector && !Backends) return explain("route-backend-unlisted", params);
    const port = Ports.find(({ Port, Protocol }) => Port === backend.port && Protocol === "tcp");
    if (port === undefined) return explain("route-backend-missing", params);
    return this.#findPodFault(endpoint, port, params);
  }

  /** Returns why a port of a NodePort or LoadBalancer Service leads nowhere, if it does. */
  findPortFault(endpoint: ServiceEndpointSpec, port: EndpointPort): Explanation | undefined {
    const published = listPublishedPorts(port);
    if (published.length === 0) return undefined;
    const address = `*:${published.join()}/${port.Protocol}`;
    const name = `${endpoint.Name}:${port.Port}`;
    const fault = this.#findPodFault(endpoint, port, { name, address });
    // The kernel forwards such a port with the client's address, which a policy may admit.
    const isDirect =
      endpoint.LocalOnly === true && SERVICE_OPTION_LABELS.publishLocally in endpoint.Labels;
    return isDirect && fault?.Code === "route-backend-blocked" ? undefined : fault;
  }

  /** Returns a fault if no workload matches a port, or if policies block all of its pods. */
  #findPodFault(
    { Selector, Namespace, Backends }: ServiceEndpointSpec,
    port: EndpointPort,
    params: { readonly name: string; readonly address: string },
  ): Explanation | undefined {
    if (Backends !== undefined) return undefined;
    if (Selector === undefined) return explain("route-backend-unlisted", params);
    let hasWorkload = false;
    let policy: string | undefined;
    for (const id of this.#selectors.listObjects({ namespace: Namespace, labels: Selector })) {
      const pod = this.#pods.get(id);
      if (pod === undefined || !hasPort(pod.spec, port.TargetPort)) continue;
      if (Object.entries(Selector).some(([key, value]) => pod.labels[key] !== value)) continue;
      hasWorkload = true;
      if (this.#view.tasks.get(id)?.status.state !== "running") continue;
      policy = this.#access.findBlockingPolicy(id, port);
      if (policy === undefined) return undefined;
    }
    if (policy !== undefined) return explain("route-backend-blocked", { ...params, policy });
    return hasWorkload ? undefined : explain("route-backend-empty", params);
  }

  #addPod(id: string, spec: TaskSpec, labels: Labels): void {
    if (spec.Namespace === undefined) return;
    this.#pods.set(id, { labels, spec });
    this.#selectors.setObject(id, { namespace: spec.Namespace, labels });
  }
}

/** Reports whether a pod can serve a target port. Only a named port has to be declared. */
function hasPort(spec: TaskSpec, target: number | string): boolean {
  if (typeof target === "number") return true;
  return listContainers(spec).some(({ Ports = [] }) => Ports.some(({ Name }) => Name === target));
}

/** Lists the ports that the nodes open for a port of an endpoint. */
export function listPublishedPorts({
  Published = [],
  Restricted,
}: EndpointPort): readonly number[] {
  return Restricted === undefined ? Published : [...Published, Restricted.Port];
}
