import {
  type AppliedObject,
  type ApplyRequest,
  type ApplyResult,
  ControlError,
  formatVolumeReference,
  getServiceView,
  OBJECT_KINDS,
  type ObjectKind,
  type ObjectOwner,
  type ObjectRemovalRequest,
  type OwnershipMetadata,
  type ServiceRow,
  STACK_NAMESPACE_LABEL,
  type WorkloadRows,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { listAwaitedSuccessors } from "../../stops/renames.ts";
import {
  createBadRequestError,
  createOutOfSequenceError,
  createPreconditionError,
  wrapErrorsWithObjectRef,
} from "../errors.ts";
import { MAX_APPLY_OBJECTS } from "../limits.ts";
import { deleteNetwork, getNetworkInUseMessage } from "../networks/remove.ts";
import { checkOwner, isSameOwner, withOwnership } from "../ownership.ts";
import { findByName, isCurrentVersion } from "../references.ts";
import { describeSecretOrConfigUsage } from "../secrets-configs.ts";
import { applyServiceUpdate, deleteService } from "../services/write.ts";
import type { Transaction } from "../transaction.ts";
import { warnAboutUnusedData } from "../volumes/left-behind.ts";
import {
  deleteVolume,
  describeForeignUse,
  describeVolumeUse,
  retainServiceVolumes,
} from "../volumes/remove.ts";
import { deleteUnpinnedVolume } from "../volumes/unpinned.ts";
import {
  applyNetwork,
  applyRoute,
  applyVolume,
  createSecretOrConfigApplier,
  type ObjectApplyOutcome,
} from "./objects.ts";
import { applyService, checkAppliedServices } from "./services.ts";
import { checkUnseenWriters, separateOrphanedWriters } from "./shared-volumes.ts";

interface Remover<Row> {
  /**
   * Returns a message that describes what still uses the object and prevents its removal, or
   * `undefined` if the object is unused.
   */
  readonly describeUse?: (view: WorkloadStateView, row: Row) => string | undefined;
  readonly remove: (tx: Transaction, row: Row) => void;
}

const REMOVERS: { readonly [Kind in ObjectKind]: Remover<WorkloadRows[`${Kind}s`]> } = {
  network: { describeUse: getNetworkInUseMessage, remove: deleteNetwork },
  secret: {
    describeUse: (view, row) => describeSecretOrConfigUsage(view, "secret", row),
    remove: (tx, { id }) => tx.remove("secrets", id),
  },
  config: {
    describeUse: (view, row) => describeSecretOrConfigUsage(view, "config", row),
    remove: (tx, { id }) => tx.remove("configs", id),
  },
  volume: { describeUse: describeVolumeUse, remove: deleteVolume },
  service: { remove: deleteService },
  route: { remove: (tx, { id }) => tx.remove("routes", id) },
};

type RowOf<Kind extends ObjectKind> = WorkloadRows[`${Kind}s`];

/**
 * Adds the changes that a request needs to the transaction, and returns them as a plan. Yields
 * after each object.
 */
export function* applyWorkload(
  tx: Transaction,
  request: ApplyRequest,
  basis?: string,
): Generator<void, ApplyResult> {
  checkRequest(request);
  for (const { id, version } of request.expectedVersions ?? []) {
    const row = tx.view.services.get(id);
    if (row === undefined || !isCurrentVersion(row, version)) throw createOutOfSequenceError();
  }
  tx.isDryRun = request.dryRun === true;
  const { namespace, owner, remove = [] } = request;
  const ownership: OwnershipMetadata = {
    ...(namespace !== undefined && { Namespace: namespace }),
    ...(owner !== undefined && { Owner: owner }),
  };
  const objects: AppliedObject[] = [];
  function* applyAll<Kind extends ObjectKind>(
    kind: Kind,
    specs: readonly RowOf<Kind>["spec"][] | undefined,
    apply: (tx: Transaction, spec: RowOf<Kind>["spec"], stored?: RowOf<Kind>) => ObjectApplyOutcome,
  ): Generator<void, void> {
    for (const spec of specs ?? []) {
      const applied = wrapErrorsWithObjectRef({ kind, name: spec.Name }, (): AppliedObject => {
        const stored = findByName(tx.view, kind, spec.Name);
        const takeover = kind === "volume" ? checkVolumeTakeover(tx.view, spec.Name, owner) : [];
        if (stored !== undefined && takeover.length === 0) checkOwner(kind, stored.spec, owner);
        const outcome = apply(tx, withOwnership(spec, ownership, stored?.spec), stored);
        return {
          kind,
          name: spec.Name,
          ...outcome,
          warnings: [...takeover, ...(outcome.warnings ?? [])],
        };
      });
      objects.push(applied);
      yield;
    }
  }
  function* removeAll(...kinds: readonly ObjectKind[]): Generator<void, void> {
    for (const removal of remove.filter(({ kind }) => kinds.includes(kind))) {
      const run = () => deferRemoval(tx, removal, request) ?? removeObject(tx, removal, owner);
      objects.push(wrapErrorsWithObjectRef(removal, run));
      yield;
    }
  }

  // Services are removed first, to free their ports. Networks and other objects that services
  // depend on are removed last.
  yield* removeAll("route", "service");
  yield* applyAll("network", request.networks, applyNetwork);
  yield* applyAll("secret", request.secrets, createSecretOrConfigApplier("secret"));
  yield* applyAll("config", request.configs, createSecretOrConfigApplier("config"));
  yield* applyAll("volume", request.volumes, applyVolume);
  yield* applyAll("service", request.services, applyService);
  for (const service of objects.flatMap(({ id }) => tx.view.services.get(id) ?? []))
    yield retainServiceVolumes(tx, service);
  yield* applyAll("route", request.routes, applyRoute);
  yield* removeAll("network", "secret", "config", "volume");
  yield* checkAppliedServices(tx, objects);
  if (basis !== undefined) yield* checkUnseenWriters(tx, request, basis);
  yield* separateOrphanedWriters(tx, request);
  const checked = yield* warnAboutUnusedData(tx.view, objects);
  const results = yield* warnAboutAmbiguousAliases(tx.view, checked);
  const hideNewId = (object: AppliedObject): AppliedObject =>
    object.action === "create" || object.action === "replace" ? { ...object, id: "" } : object;
  return { objects: tx.isDryRun ? results.map(hideNewId) : results };
}

function checkRequest(request: ApplyRequest): void {
  if (request.owner?.FrontEnd === "kubernetes")
    throw createBadRequestError(
      "Kubernetes objects can only be changed through the Kubernetes API",
    );
  const objects = [
    ...OBJECT_KINDS.flatMap((kind) =>
      (request[`${kind}s`] ?? []).map(({ Name }) => ({ kind, name: Name })),
    ),
    ...(request.remove ?? []),
    ...(request.orphans ?? []).map((name) => ({ kind: "service" as const, name })),
  ];
  if (objects.length > MAX_APPLY_OBJECTS)
    throw createBadRequestError(
      `the request has ${objects.length} objects, but at most ${MAX_APPLY_OBJECTS} are allowed`,
    );
  const seen = new Set<string>();
  for (const object of objects) {
    const key = `${object.kind} ${object.name.toLowerCase()}`;
    wrapErrorsWithObjectRef(object, () => {
      if (seen.has(key))
        throw createBadRequestError(`${key} appears more than once in the request`);
    });
    seen.add(key);
  }
}

/**
 * Lets a project take over another project's unused volume, as after a rename, and returns the
 * warning for that. Throws `ControlError` if the volume is in use.
 */
function checkVolumeTakeover(
  view: WorkloadStateView,
  name: string,
  caller: ObjectOwner | undefined,
): readonly string[] {
  const row = findByName(view, "volume", name);
  const owner = row?.spec.Owner;
  if (row === undefined || owner?.FrontEnd !== "compose" || caller?.FrontEnd !== "compose")
    return [];
  if (isSameOwner(owner, caller)) return [];
  if (describeVolumeUse(view, row) === undefined)
    return [
      `it passes from project ${owner.Name} to this one with its data; to use a volume without owning it, set external: true`,
    ];
  throw new ControlError(
    "not-owner",
    `volume ${name} belongs to project ${owner.Name}, and is in use; to take it over with its data, first run kvorum compose -p ${owner.Name} down, or to share it, set external: true`,
  );
}

/** Marks a project's service for later removal, if its routes have no other backend yet. */
function deferRemoval(
  tx: Transaction,
  { kind, name }: ObjectRemovalRequest,
  { owner, services = [] }: ApplyRequest,
): AppliedObject | undefined {
  const row =
    owner !== undefined && kind === "service" ? findByName(tx.view, kind, name) : undefined;
  const successors = row === undefined ? [] : listAwaitedSuccessors(tx.view, row, services);
  if (row === undefined || successors.length === 0) return undefined;
  checkOwner(kind, row.spec, owner);
  applyServiceUpdate(tx, row, () => ({ ...row, successors }));
  const warning = `it keeps serving its routes until ${successors.join(", ")} is ready`;
  return { kind, name, id: row.id, action: "remove", warnings: [warning] };
}

function removeObject<Kind extends ObjectKind>(
  tx: Transaction,
  { kind, name, ifUnused }: Omit<ObjectRemovalRequest, "kind"> & { readonly kind: Kind },
  owner: ObjectOwner | undefined,
): AppliedObject {
  const row = findByName(tx.view, kind, name);
  if (row === undefined && kind === "volume" && owner?.FrontEnd === "compose")
    return { kind, name, id: "", ...deleteUnpinnedVolume(tx, name, owner) };
  if (row === undefined) return { kind, name, id: "", action: "unchanged", warnings: [] };
  checkOwner(kind, row.spec, owner);
  const remover = REMOVERS[kind];
  // The stored name of a slot's volume ends in its ID, which users do not know.
  const volume = kind === "volume" ? tx.view.volumes.get(row.id) : undefined;
  const removed = { kind, name: volume ? formatVolumeReference(volume) : name, id: row.id };
  // The node would delete such a volume as soon as the container is removed, however much later.
  const foreignUse = ifUnused && volume ? describeForeignUse(tx.view, volume) : undefined;
  const use = remover.describeUse?.(tx.view, row) ?? foreignUse;
  if (use === undefined) {
    remover.remove(tx, row);
    return { ...removed, action: "remove", warnings: [] };
  }
  if (ifUnused !== true) throw createPreconditionError(use);
  return { ...removed, action: "unchanged", warnings: [use] };
}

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
function* warnAboutAmbiguousAliases(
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
