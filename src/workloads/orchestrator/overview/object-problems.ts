// Gives the views of services and applications the problems that `assessService` cannot see.
import { applyProblems, type ClusterProblem } from "../../../model/index.ts";
import {
  ROUTE_LABEL,
  type ServiceCondition,
  type ServiceRow,
} from "../../../model/workload/index.ts";

/** The overview's problems of routes, certificates, volumes and Kubernetes objects. */
export class ObjectProblems {
  readonly all: readonly ClusterProblem[];
  readonly #byService = new Map<string, ClusterProblem[]>();

  constructor(all: readonly ClusterProblem[]) {
    this.all = all;
    for (const problem of all)
      if (problem.Service !== "")
        this.#byService.set(problem.Service, [...this.listForService(problem.Service), problem]);
  }

  listForService(name: string): readonly ClusterProblem[] {
    return this.#byService.get(name) ?? [];
  }

  /** Returns a service's condition, given the condition that its tasks alone would give it. */
  adjustCondition(name: string, condition: ServiceCondition): ServiceCondition {
    return applyProblems(condition, this.listForService(name));
  }
}

/** Reports whether such a problem can name a service, so that its views need the overview. */
export function canHaveObjectProblems({ spec, endpoint }: ServiceRow): boolean {
  return (
    endpoint.ports.length > 0 || ROUTE_LABEL in spec.Labels || spec.Owner?.FrontEnd === "kubernetes"
  );
}
