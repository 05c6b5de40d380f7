import { getOwnEntry } from "../../../../lib/util/objects.ts";
import type { DiagnosticCollector, SourceLocation } from "../diagnostics.ts";
import type { ComposeDialect } from "../schema/decoders.ts";
import type { ComposeService } from "../schema/service.ts";
import { getKeyLocation } from "../schema/source-info.ts";

export type ComposeServiceMap = Readonly<Record<string, ComposeService>>;

export interface ComposeServiceDependency {
  /** The key of the other service. */
  readonly key: string;
  readonly condition: "service_started" | "service_healthy" | "service_completed_successfully";
  readonly isRequired: boolean;
  readonly at: SourceLocation;
}

/** Returns the service that `network_mode: service:NAME` names. A stack ignores the key. */
export function getNetworkModeService(
  { network_mode: mode = "" }: ComposeService,
  dialect: ComposeDialect,
): string | undefined {
  return dialect === "compose" ? /^service:(.*)$/s.exec(mode)?.[1] : undefined;
}

/**
 * Lists the services that a service waits for, including those that `links`, `volumes_from` and
 * `network_mode` imply. Like docker stack, a stack ignores the list form of `depends_on`.
 */
export function listDependencies(
  service: ComposeService,
  dialect: ComposeDialect,
): ComposeServiceDependency[] {
  const all = new Map<string, ComposeServiceDependency>();
  for (const field of ["links", "volumes_from"] as const)
    for (const [key = ""] of (service[field] ?? []).map((item) => item.split(":")))
      if (key !== "container")
        all.set(key, {
          key,
          condition: "service_started",
          isRequired: true,
          at: getKeyLocation(service, field),
        });
  const owner = getNetworkModeService(service, dialect);
  if (owner !== undefined) {
    const at = getKeyLocation(service, "network_mode");
    all.set(owner, { key: owner, condition: "service_started", isRequired: true, at });
  }
  const declared = service.depends_on ?? {};
  for (const [key, { condition, required = true }] of Object.entries(declared))
    if (dialect === "compose" || condition !== undefined)
      all.set(key, {
        key,
        condition: condition ?? "service_started",
        isRequired: required,
        at: getKeyLocation(declared, key),
      });
  return [...all.values()];
}

/**
 * Returns the specified services and their transitive dependencies, ordered so that each service
 * comes after its dependencies. Reports dependency cycles as errors.
 */
export function sortByDependencies(
  services: ComposeServiceMap,
  keys: readonly string[],
  dialect: ComposeDialect,
  diagnostics: DiagnosticCollector,
): string[] {
  const sorted = new Set<string>();
  // Use an explicit stack instead of recursion, because a long dependency chain could overflow the
  // call stack.
  const path: { readonly key: string; readonly pending: ComposeServiceDependency[] }[] = [];
  const visiting = new Set<string>();
  const enter = (key: string): void => {
    const service = getOwnEntry(services, key);
    if (service === undefined || sorted.has(key)) return;
    path.push({ key, pending: listDependencies(service, dialect).reverse() });
    visiting.add(key);
  };
  for (const root of keys) {
    enter(root);
    for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
      const next = top.pending.pop();
      if (next === undefined) {
        sorted.add(top.key);
        visiting.delete(top.key);
        path.pop();
      } else if (visiting.has(next.key)) {
        const chain = path.map(({ key }) => key);
        const cycle = [...chain.slice(chain.indexOf(next.key)), next.key];
        diagnostics.error(next.at, `dependency cycle: ${cycle.join(" -> ")}`);
      } else enter(next.key);
    }
  }
  return [...sorted];
}
