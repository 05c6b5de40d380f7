import {
  type AppliedObject,
  getServiceView,
  type ServiceRow,
  STACK_NAMESPACE_LABEL,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";

/** One alias of a service on one network. */
interface AliasUse {
  readonly alias: string;
  readonly networkId: string;
  readonly service: string;
  readonly project: string | undefined;
}

/**
 * Adds a warning to each applied service for an alias that another project also has, if some
 * service is on the networks of both. Yields after each service.
 */
export function* warnAboutAmbiguousAliases(
  view: WorkloadStateView,
  objects: readonly AppliedObject[],
): Generator<void, readonly AppliedObject[]> {
  const ownUses = objects.map(({ id }) => listAliasUses(view.services.get(id)));
  const usesByAlias = new Map(ownUses.flat().map(({ alias }): [string, AliasUse[]] => [alias, []]));
  if (usesByAlias.size === 0) return objects;
  /** For each network of the applied services, all networks that its members are on. */
  const neighbors = new Map(ownUses.flat().map(({ networkId }) => [networkId, new Set<string>()]));
  for (const [, row] of view.services.entries()) {
    const uses = listAliasUses(row);
    for (const use of uses) usesByAlias.get(use.alias)?.push(use);
    const networkIds = new Set(uses.map(({ networkId }) => networkId));
    for (const id of networkIds) for (const other of networkIds) neighbors.get(id)?.add(other);
    yield;
  }

  const describeConflict = ({ alias, networkId, project }: AliasUse): readonly string[] => {
    const rival = usesByAlias
      .get(alias)
      ?.find((use) => use.project !== project && neighbors.get(networkId)?.has(use.networkId));
    if (rival === undefined) return [];
    const network = view.networks.get(rival.networkId)?.spec.Name;
    return [
      `the name ${alias} is ambiguous, because service ${rival.service} has it on network ${network}; clients that reach both should use the full service name`,
    ];
  };
  const results: AppliedObject[] = [];
  for (const [at, object] of objects.entries()) {
    const conflicts = new Set(ownUses[at]?.flatMap(describeConflict));
    results.push({ ...object, warnings: [...object.warnings, ...conflicts] });
    yield;
  }
  return results;
}

/** Lists a service's names on each of its networks, including its full name. */
function listAliasUses(row: ServiceRow | undefined): readonly AliasUse[] {
  if (row === undefined) return [];
  const { Name: service, Labels } = row.spec;
  const project = Labels[STACK_NAMESPACE_LABEL];
  const { task, networks } = getServiceView(row.spec);
  return (task.networks ?? networks).flatMap(({ Target: networkId = "", Aliases = [] }) =>
    [service, ...Aliases].map((name) => ({
      alias: name.toLowerCase(),
      networkId,
      service,
      project,
    })),
  );
}
