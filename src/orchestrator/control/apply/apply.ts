import {
  type AppliedObject,
  type ApplyRequest,
  type ApplyResult,
  OBJECT_KINDS,
  type ObjectKind,
  type OwnershipMetadata,
  type WorkloadRows,
} from "../../../model/workload/index.ts";
import {
  createBadRequestError,
  createOutOfSequenceError,
  wrapErrorsWithObjectRef,
} from "../errors.ts";
import { MAX_APPLY_OBJECTS } from "../limits.ts";
import { checkOwner, withOwnership } from "../ownership.ts";
import { findByName, isCurrentVersion } from "../references.ts";
import type { Transaction } from "../transaction.ts";
import { warnAboutAmbiguousAliases } from "./ambiguous-aliases.ts";
import {
  applyNetwork,
  applyRoute,
  applyVolume,
  createSecretOrConfigApplier,
  type ObjectApplyOutcome,
} from "./objects.ts";
import { removeObject } from "./remove.ts";
import { applyService, checkAppliedServices } from "./services.ts";

type RowOf<Kind extends ObjectKind> = WorkloadRows[`${Kind}s`];

/**
 * Adds the changes that a request needs to the transaction, and returns them as a plan. Yields
 * after each object.
 */
export function* applyWorkload(
  tx: Transaction,
  request: ApplyRequest,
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
        if (stored !== undefined) checkOwner(kind, stored.spec, owner);
        const outcome = apply(tx, withOwnership(spec, ownership, stored?.spec), stored);
        return { kind, name: spec.Name, warnings: [], ...outcome };
      });
      objects.push(applied);
      yield;
    }
  }
  function* removeAll(...kinds: readonly ObjectKind[]): Generator<void, void> {
    for (const removal of remove.filter(({ kind }) => kinds.includes(kind))) {
      objects.push(wrapErrorsWithObjectRef(removal, () => removeObject(tx, removal, owner)));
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
  yield* applyAll("route", request.routes, applyRoute);
  yield* removeAll("network", "secret", "config", "volume");
  yield* checkAppliedServices(tx, objects);
  const results = yield* warnAboutAmbiguousAliases(tx.view, objects);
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
