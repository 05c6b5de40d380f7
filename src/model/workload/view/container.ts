import { memoizeByObject } from "../../../lib/util/memoize.ts";
import type { ContainerAction, PortReference, Probe } from "../container.ts";
import type { ContainerSpec, Healthcheck } from "../spec.ts";

/** The normalized form of the options with which the runner checks and stops a container. */
export interface ContainerView {
  readonly startup: ProbeView | undefined;
  readonly readiness: ProbeView | undefined;
  readonly liveness: ProbeView | undefined;
  readonly postStart: readonly ActionView[];
  readonly preStop: readonly ActionView[];
  /** The Docker health check that the spec defines. An image may define one too. */
  readonly healthCheck: HealthCheckView | undefined;
  /** Absent if the spec sets none. See `getStopGraceMs`. */
  readonly stopGraceMs: number | undefined;
}

/** What a probe or a hook does. */
export type ActionView =
  | { readonly kind: "exec"; readonly command: readonly string[] }
  | { readonly kind: "sleep"; readonly durationMs: number }
  | { readonly kind: "tcp"; readonly port: PortReference }
  | { readonly kind: "grpc"; readonly port: PortReference; readonly service: string }
  | {
      readonly kind: "http";
      readonly port: PortReference;
      readonly scheme: "http" | "https";
      readonly path: string;
      readonly headers: readonly (readonly [name: string, value: string])[];
      readonly followsRedirects: boolean;
    }
  /** The spec has no action that this version knows. */
  | { readonly kind: "none" };

export interface ProbeView {
  readonly action: ActionView;
  readonly initialDelayMs: number;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly successThreshold: number;
  readonly failureThreshold: number;
}

export interface HealthCheckView {
  readonly command: readonly string[];
  readonly startPeriodMs: number;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly retries: number;
}

/** The default of `docker service create`. */
const STOP_GRACE_MS = 10_000;
// The defaults of Docker's `HEALTHCHECK`.
const HEALTH_INTERVAL_NS = 30e9;
const HEALTH_TIMEOUT_NS = 30e9;
const HEALTH_RETRIES = 3;

/** Returns the view of a container spec. Specs are immutable, so each view is built once. */
export const getContainerView = memoizeByObject(
  ({ Probes = {}, Hooks = {}, Healthcheck, StopGracePeriod }: ContainerSpec): ContainerView => ({
    startup: Probes.Startup && toProbe(Probes.Startup),
    readiness: Probes.Readiness && toProbe(Probes.Readiness),
    liveness: Probes.Liveness && toProbe(Probes.Liveness),
    postStart: Hooks.PostStart?.map(toAction) ?? [],
    preStop: Hooks.PreStop?.map(toAction) ?? [],
    healthCheck: Healthcheck && toHealthCheck(Healthcheck),
    stopGraceMs: StopGracePeriod === undefined ? undefined : StopGracePeriod / 1e6,
  }),
);

/** Returns how long a container may take to stop before it is killed. */
export function getStopGraceMs(spec: ContainerSpec): number {
  return getContainerView(spec).stopGraceMs ?? STOP_GRACE_MS;
}

export function withStopGrace(spec: ContainerSpec, graceMs: number): ContainerSpec {
  return { ...spec, StopGracePeriod: graceMs * 1e6 };
}

function toProbe(probe: Probe): ProbeView {
  return {
    action: toAction(probe),
    initialDelayMs: probe.InitialDelay / 1e6,
    intervalMs: probe.Interval / 1e6,
    timeoutMs: probe.Timeout / 1e6,
    successThreshold: probe.SuccessThreshold,
    failureThreshold: probe.FailureThreshold,
  };
}

function toAction({ Exec, Sleep, Http, Grpc, Tcp }: ContainerAction): ActionView {
  if (Exec !== undefined) return { kind: "exec", command: Exec.Command };
  if (Sleep !== undefined) return { kind: "sleep", durationMs: Sleep / 1e6 };
  if (Grpc !== undefined) return { kind: "grpc", port: Grpc.Port, service: Grpc.Service ?? "" };
  if (Tcp !== undefined) return { kind: "tcp", port: Tcp.Port };
  if (Http === undefined) return { kind: "none" };
  return {
    kind: "http",
    port: Http.Port,
    scheme: Http.Tls === true ? "https" : "http",
    path: Http.Path.startsWith("/") ? Http.Path : `/${Http.Path}`,
    headers: (Http.Headers ?? []).map(({ Name, Value }) => [Name, Value]),
    followsRedirects: Http.FollowRedirects === true,
  };
}

function toHealthCheck(check: Healthcheck): HealthCheckView | undefined {
  const [kind, ...words] = check.Test ?? [];
  if (kind === "NONE" || words.length === 0) return undefined;
  return {
    command: kind === "CMD-SHELL" ? ["/bin/sh", "-c", words.join(" ")] : words,
    startPeriodMs: (check.StartPeriod ?? 0) / 1e6,
    intervalMs: (check.Interval || HEALTH_INTERVAL_NS) / 1e6,
    timeoutMs: (check.Timeout || HEALTH_TIMEOUT_NS) / 1e6,
    retries: check.Retries || HEALTH_RETRIES,
  };
}
