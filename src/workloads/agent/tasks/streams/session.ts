import type { Readable, Writable } from "node:stream";
import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import type { ContainerSpec, PortConfig, StreamFrame } from "../../../../model/workload/index.ts";
import type { ExecContext } from "../process/exec-context.ts";

export interface ContainerStreamTarget {
  readonly kind: "container";
  readonly engine: DockerClient;
  readonly dockerName: string;
}

export interface ProcessStreamTarget {
  readonly kind: "process";
  /** Returns the task's execution context, optionally for another user. */
  getContext(user: string | undefined): Promise<ExecContext>;
  readonly ports: readonly PortConfig[];
}

/** A running container or process of a local task. */
export type StreamTarget = (ContainerStreamTarget | ProcessStreamTarget) & {
  readonly spec: ContainerSpec;
};

/**
 * A running stream operation, such as exec, attach or port forwarding. It releases its resources
 * when the stream's signal aborts.
 */
export interface StreamSession {
  /** Absent if the action takes no input. */
  readonly input?: Writable | undefined;
  resize?(columns: number, rows: number): Promise<void>;
  /** Sends all output and returns the exit code. */
  run(send: StreamFrameSender): Promise<number>;
}

export type StreamFrameSender = (frames: readonly StreamFrame[]) => Promise<void>;

/** Sends everything that `source` produces, with backpressure. Leaves a duplex stream writable. */
export async function forwardOutput(
  source: Readable,
  send: StreamFrameSender,
  toFrames: (data: Buffer) => readonly StreamFrame[],
): Promise<void> {
  const chunks: AsyncIterable<Buffer> = source.iterator({ destroyOnReturn: false });
  for await (const chunk of chunks) await send(toFrames(chunk));
}
