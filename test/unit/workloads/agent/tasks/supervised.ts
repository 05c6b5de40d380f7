import type {
  ConfigRow,
  ContainerAction,
  ContainerStatus,
  Probe,
  TaskLogOptions,
  TaskRow,
  TaskSpec,
  TaskStatus,
} from "../../../../../src/model/workload/index.ts";
import { until } from "../../../../support/until.ts";
import type { TestNode } from "./node.ts";
import { type FakeServers, task } from "./servers.ts";

export const ROW = { createIndex: 1, modifyIndex: 1, createdAt: 0, updatedAt: 0 } as const;
export const IDLE_SCRIPT = "trap 'exit 0' TERM; sleep 1000 & wait";
const WAIT_MS = 90_000;

/** Builds a task whose containers restart in place, unless `spec` sets another policy. */
export function supervisedTask(spec: Partial<TaskSpec>, row: Partial<TaskRow> = {}): TaskRow {
  return task({}, { spec: { ForceUpdate: 0, ContainerRestart: "always", ...spec }, ...row });
}

/** Builds a probe with a short interval and with success and failure thresholds of 1. */
export function quickProbe(action: ContainerAction): Probe {
  const thresholds = { SuccessThreshold: 1, FailureThreshold: 1 };
  return { ...action, ...thresholds, InitialDelay: 0, Interval: 200e6, Timeout: 30e9 };
}

export function dataRow(Name: string, entries: Readonly<Record<string, string>>): ConfigRow {
  const encoded = Object.entries(entries).map(([key, text]) => [key, btoa(text)]);
  return {
    ...ROW,
    id: `id-${Name}`,
    spec: { Name, Labels: {}, Entries: Object.fromEntries(encoded) },
  };
}

export function untilStatus(
  servers: FakeServers,
  { id }: TaskRow,
  condition: (status: TaskStatus) => boolean,
): Promise<TaskStatus> {
  const check = (): TaskStatus => {
    const status = servers.tasks.get(id)?.status;
    if (status === undefined || !condition(status)) throw new Error(JSON.stringify(status));
    return status;
  };
  return until(`the status of task ${id} meets ${condition}`, check, WAIT_MS);
}

export async function untilContainer(
  servers: FakeServers,
  of: TaskRow,
  condition: (container: ContainerStatus) => boolean,
): Promise<ContainerStatus | undefined> {
  const status = await untilStatus(servers, of, ({ containers = [] }) =>
    containers.some(condition),
  );
  return status.containers?.find(condition);
}

export async function readLogs(
  { runner }: TestNode,
  { id }: TaskRow,
  selection: Pick<TaskLogOptions, "container" | "previous"> = {},
): Promise<readonly string[]> {
  const options = { stdout: true, stderr: true, tail: -1, sinceMs: 0, untilMs: 0, follow: false };
  const { signal } = new AbortController();
  const texts: string[] = [];
  for (const { lines } of runner.logs({ taskId: id }, { ...options, ...selection }, signal))
    for await (const batch of lines)
      texts.push(...batch.map(({ text }) => Buffer.from(text).toString()));
  return texts;
}
