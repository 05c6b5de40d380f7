import type {
  TaskReport,
  TaskRow,
  WorkloadChange,
  WorkloadWriteResult,
} from "../../../../src/model/workload/index.ts";
import { encodeCommand, StateStore } from "../../../../src/server/state/index.ts";

export const pause = async (): Promise<void> => undefined;

export class Fixture {
  readonly store = new StateStore({ pause });
  /**
   * The base timestamp. Each command's timestamp is the base plus the number of earlier commands.
   */
  now = 1001;
  #index = 0;

  write(changes: readonly WorkloadChange[], whole = false): WorkloadWriteResult {
    return this.#apply(
      encodeCommand({ type: "swarm.write", body: { changes, whole, at: this.now + this.#index } }),
    );
  }

  report(...reports: readonly TaskReport[]): WorkloadWriteResult {
    return this.#apply(
      encodeCommand({ type: "swarm.report", body: { reports, at: this.now + this.#index } }),
    );
  }

  #apply(command: Uint8Array): WorkloadWriteResult {
    this.#index += 1;
    const result = this.store.apply(this.#index, command);
    this.store.applied(this.#index);
    return (result as { readonly value: WorkloadWriteResult }).value;
  }
}

export const secret = (id: string, name: string, seen?: number): WorkloadChange => ({
  table: "secrets",
  seen,
  put: { id, spec: { Name: name, Labels: {} } },
});

export type TaskPut = Omit<TaskRow, "createIndex" | "modifyIndex" | "createdAt" | "updatedAt">;
export const PLACED: TaskPut = {
  id: "",
  serviceId: "s1",
  slot: 1,
  nodeId: "",
  spec: { ForceUpdate: 0 },
  serviceName: "web",
  serviceLabels: {},
  specIndex: 1,
  desiredState: "running",
  status: {
    state: "assigned",
    at: 0,
    message: "",
    error: "",
    containerId: "",
    pid: 0,
    exitCode: undefined,
    ports: [],
  },
  networks: [],
  ports: [],
  genericResources: [],
  jobIteration: undefined,
  notBefore: undefined,
  reason: undefined,
};
export const task = (id: string, more: Partial<TaskPut> = {}): WorkloadChange => ({
  table: "tasks",
  seen: undefined,
  put: { ...PLACED, ...more, id },
});
