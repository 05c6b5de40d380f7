import type { ServiceRow } from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import type { Connection } from "./connection.ts";

/** What a user changes from one deployment of a workload to the next. */
export interface Release {
  readonly image: string;
  /** Always 1 for a workload that cannot be scaled. */
  readonly replicas: number;
}

export type Operation = (connection: Connection) => Promise<unknown>;
type Operations = Readonly<Record<string, Operation>>;

/** A Swarm service, a Compose project or a Kubernetes object that runs containers. */
export interface Workload {
  readonly name: string;
  readonly isJob: boolean;
  /** `undefined` if the workload cannot be scaled. */
  readonly maxReplicas: number | undefined;
  /** Operations besides `deploy` and `remove`. */
  readonly operations: Operations;
  deploy(connection: Connection, release: Release): Promise<void>;
  remove(connection: Connection): Promise<void>;
  readRelease(view: WorkloadStateView): Release | undefined;
  owns(service: ServiceRow): boolean;
  /** Reports whether a rollback or a pending deletion overrides the last deployment. */
  isOverridden(view: WorkloadStateView): boolean;
}

export interface FrontEnd {
  readonly workloads: readonly Workload[];
  /** Operations on the objects around the workloads. */
  readonly operations: Operations;
}

export const SECOND_NS = 1e9;
export const MAX_REPLICAS = 3;
/** The image of the containers that accompany the one of a release. */
export const HELPER_IMAGE = "sim/serve:helper";
export const SETUP_IMAGE = "sim/complete:helper";

/** The repositories of the simulated registry, repeated according to how often users pick them. */
export const REPOSITORIES = {
  service: ["sim/serve", "sim/serve", "sim/serve", "sim/slow-start", "sim/slow-stop"],
  brokenService: ["sim/unhealthy", "sim/unhealthy", "sim/missing", "sim/fail", "sim/crash"],
  job: ["sim/complete"],
  brokenJob: ["sim/fail", "sim/missing"],
} as const;

export function isBrokenImage(image: string): boolean {
  return REPOSITORIES.brokenService.some((repository) => image.startsWith(`${repository}:`));
}

/** Returns a variable whose length depends on the image's tag, so that releases differ in size. */
export function buildPadding({ image }: Release): string {
  const tag = Number(image.split(":")[1]);
  return "x".repeat(tag % 3 === 0 ? 3_000 : 1);
}
