import type { ServiceRow, TaskRow } from "../../model/index.ts";
import { constraintTest, type NodeTest } from "./constraint-match.ts";
import { hasStarted } from "./liveness.ts";
import type { NodeLoads } from "./node-loads.ts";
import { haveSameCredentials, haveSamePlacement, haveSameTaskPorts, haveSameWorkload } from "./spec-changes.ts";

type Verdict = "current" | "outdated" | NodeTest;

/** Tells which tasks are what a service asks for now. Its name, labels, mode and how it is updated change no task. */
export class SpecMatcher {
  readonly #service: ServiceRow;
  readonly #nodeLoads: NodeLoads;
  /** All tasks of one number were made of the same specification. */
  readonly #verdicts = new Map<number, Verdict>();

  constructor(service: ServiceRow, nodeLoads: NodeLoads) {
    this.#service = service;
    this.#nodeLoads = nodeLoads;
  }

  has(task: TaskRow): boolean {
    if (task.specIndex === this.#service.specIndex) return true;
    // New registry credentials matter only to a task that may still have to pull its image.
    if (!hasStarted(task) && !haveSameCredentials(task.spec, this.#service.spec.TaskTemplate)) return false;
    let verdict = this.#verdicts.get(task.specIndex);
    if (verdict === undefined) {
      verdict = this.#compare(task);
      this.#verdicts.set(task.specIndex, verdict);
    }
    if (typeof verdict === "string") return verdict === "current";
    // Only where it may run has changed: it stays where it still fits.
    const node = this.#nodeLoads.host(task.nodeId)?.node;
    return node !== undefined && verdict(node);
  }

  #compare({ spec, ports }: TaskRow): Verdict {
    const template = this.#service.spec.TaskTemplate;
    if (!haveSameWorkload(spec, template) || !haveSameTaskPorts(ports, this.#service.endpoint.ports)) return "outdated";
    return haveSamePlacement(spec, template) ? "current" : constraintTest(template.Placement?.Constraints);
  }
}
