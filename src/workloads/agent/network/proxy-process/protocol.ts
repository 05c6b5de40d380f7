// The calls between the agent and the proxy's processes. During an upgrade, the two sides belong to
// different releases, so only the parameters of `apply` and `ProxySettings` may change freely.
import type { Server } from "node:net";
import { join } from "node:path";
import type { HostPort, LogFields, LogLevel } from "../../../../lib/platform/index.ts";
import type { IngressOptions, ProxyState, ProxyStatus } from "../proxy/index.ts";
import type { ProxyStateChanges } from "./state-changes.ts";

/** The settings that are fixed for the life of a process. A change replaces the process. */
export interface ProxySettings
  extends Pick<IngressOptions, "hosts" | "ports" | "trustedProxies" | "hasAccessLog"> {
  /** The directory of the control socket, or empty if no later agent may adopt the proxy. */
  readonly directory: string;
  /** How long the proxy keeps serving without an agent. */
  readonly gracePeriodMs: number;
  readonly processes: number;
}

/** The only argument of the program, in JSON. */
export interface ProxyArguments {
  /** The agent starts the `first` process, which may start `worker` processes and a `successor`. */
  readonly role: "first" | "worker" | "successor";
  /** A digest of the program, the Node.js version and the settings. */
  readonly identity: string;
  readonly settings: ProxySettings;
}

export interface ProxyDescription {
  readonly pid: number;
  readonly identity: string;
  /** Whether the proxy serves a state that an agent has sent. */
  readonly hasState: boolean;
  /** Whether the proxy keeps serving when the agent disconnects. */
  readonly outlivesAgent: boolean;
}

export interface ServiceCounts {
  connections: number;
  failures: number;
  sent: number;
  received: number;
  readonly connectTimesMs: number[];
}

/** The log lines and metrics since the previous report. */
export interface ProxyReport {
  readonly logs: readonly (readonly [LogLevel, string, LogFields])[];
  readonly counts: readonly (readonly [service: string, ServiceCounts])[];
}

export interface ProxyCalls {
  /** Agent to proxy, as the first call. */
  describe(): ProxyDescription;
  /** Agent to proxy, and proxy to worker. */
  apply(changes: ProxyStateChanges): void;
  /** Agent to proxy, and proxy to worker or predecessor. */
  getStatus(): ProxyStatus;
  /** Agent to proxy: starts a successor. Returns once that has taken over the control socket. */
  replace(command: readonly string[]): void;
  /** Agent to proxy: makes it exit at once. The link closes without a reply. */
  stop(): void;
  /** Worker or successor to its parent: returns an address's listening socket, if any. */
  getSocket(at: HostPort): Server | undefined;
  /** Successor to predecessor, and proxy to worker: closes all ports but no connections. */
  drain(): void;
  /** Worker or predecessor to proxy, and proxy to agent. */
  report(report: ProxyReport): void;
}

export function getControlSocketPath({ directory }: ProxySettings): string {
  return join(directory, "control.sock");
}

/** Reports whether a state has any port to listen on. */
export function hasPorts({ ports, ingress }: ProxyState): boolean {
  return ports.size + ingress.openPorts.length > 0;
}
