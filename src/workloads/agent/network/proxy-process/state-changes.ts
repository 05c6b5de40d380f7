import type { IngressProxyConfig, ServiceRoutingInfo } from "../../../../model/workload/index.ts";
import { EMPTY_PROXY_STATE, type ProxyState, type PublishedPort } from "../proxy/index.ts";

interface MapChanges<T> {
  readonly set: readonly (readonly [string, T])[];
  readonly removed: readonly string[];
}

/** The difference between two states, as plain data. */
export interface ProxyStateChanges {
  /** Whether the changes apply to the empty state, rather than to the previous one. */
  readonly isComplete: boolean;
  readonly ports: MapChanges<PublishedPort>;
  readonly services: MapChanges<ServiceRoutingInfo>;
  /** Absent if it is unchanged. */
  readonly config: IngressProxyConfig | undefined;
  readonly openPorts: readonly number[];
}

/** Compares the parts of two states by identity. `sent` is `undefined` on a new link. */
export function diffStates(sent: ProxyState | undefined, next: ProxyState): ProxyStateChanges {
  const before = sent ?? EMPTY_PROXY_STATE;
  const { config, openPorts } = next.ingress;
  return {
    isComplete: sent === undefined,
    ports: diffMaps(before.ports, next.ports),
    services: diffMaps(before.services, next.services),
    config: config === before.ingress.config ? undefined : config,
    openPorts,
  };
}

export function applyStateChanges(current: ProxyState, changes: ProxyStateChanges): ProxyState {
  const before = changes.isComplete ? EMPTY_PROXY_STATE : current;
  return {
    ports: applyMapChanges(before.ports, changes.ports),
    services: applyMapChanges(before.services, changes.services),
    ingress: { config: changes.config ?? before.ingress.config, openPorts: changes.openPorts },
  };
}

/** Returns a state without its UDP ports, which only one process can have open. */
export function omitUdpPorts(state: ProxyState): ProxyState {
  const ports = new Map([...state.ports].filter(([, { protocol }]) => protocol !== "udp"));
  return { ...state, ports };
}

function diffMaps<T>(before: ReadonlyMap<string, T>, after: ReadonlyMap<string, T>): MapChanges<T> {
  return {
    set: [...after].filter(([key, value]) => before.get(key) !== value),
    removed: [...before.keys()].filter((key) => !after.has(key)),
  };
}

function applyMapChanges<T>(
  before: ReadonlyMap<string, T>,
  { set, removed }: MapChanges<T>,
): ReadonlyMap<string, T> {
  const after = new Map([...before, ...set]);
  for (const key of removed) after.delete(key);
  return after;
}
