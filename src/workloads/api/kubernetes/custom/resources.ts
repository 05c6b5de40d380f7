import { sleepUnlessAborted } from "../../../../lib/platform/index.ts";
import type { TreeView } from "../../../../lib/util/collections/cow-tree.ts";
import { memoizeByObject } from "../../../../lib/util/memoize.ts";
import { getNestedField } from "../../../../lib/util/objects.ts";
import {
  getResource,
  getResourceId,
  listDefinitions,
  type ResourceRow,
} from "../../../../model/index.ts";
import {
  asDefinition,
  type CustomResourceDefinition,
  getDefinedKind,
  getServedNames,
  type KubeObject,
  type ScalePaths,
  splitApiVersion,
} from "../../../../model/kubernetes/index.ts";
import { getCustomType, withNestedField } from "../../../../model/kubernetes/schema/index.ts";
import type { CustomVersion, KubernetesApiOptions, ServedResource } from "../interfaces.ts";
import { type ResourceView, SCALE_VIEW } from "../views.ts";

export interface CustomResource extends ServedResource {
  readonly custom: CustomVersion;
}

const MAX_DEFINITION_WAIT_MS = 2_000;
const DEFINITION_POLL_MS = 10;

/** Returns every served version of every definition. */
export function listCustomResources(rows: TreeView<ResourceRow>): readonly CustomResource[] {
  return listDefinitions(rows).flatMap(listServedVersions);
}

export function findCustomResource(
  rows: TreeView<ResourceRow>,
  apiVersion: string,
  plural: string,
): CustomResource | undefined {
  const name = `${plural}.${splitApiVersion(apiVersion).group}`;
  const definition = asDefinition(getResource(rows, "CustomResourceDefinition", "", name)?.object);
  const versions = definition === undefined ? [] : listServedVersions(definition);
  return versions.find(({ view }) => view.apiVersion === apiVersion);
}

/**
 * Waits until this server has applied the write of a definition, so that the client can use the
 * definition in its next request. Does nothing for other kinds or for a dry run.
 */
export async function waitForLocalDefinition(
  { clock, getLocalRows }: Pick<KubernetesApiOptions, "clock" | "getLocalRows">,
  object: KubeObject,
): Promise<void> {
  if (object.kind !== "CustomResourceDefinition") return;
  const index = Number(object.metadata.resourceVersion ?? 0);
  for (let waitedMs = 0; waitedMs < MAX_DEFINITION_WAIT_MS; waitedMs += DEFINITION_POLL_MS) {
    if ((getLocalRows().get(getResourceId(object))?.modifyIndex ?? 0) >= index) return;
    await sleepUnlessAborted(clock, DEFINITION_POLL_MS);
  }
}

/** Returns the warning for requests to a deprecated version, if the version is one. */
export function listDeprecationWarnings({ custom, view }: ServedResource): readonly string[] {
  if (custom?.version.deprecated !== true) return [];
  return [custom.version.deprecationWarning ?? `${view.apiVersion} ${view.kind} is deprecated`];
}

const listServedVersions = memoizeByObject((definition: CustomResourceDefinition) => {
  const names = getServedNames(definition);
  const versions = definition.spec.versions.filter(({ served }) => served);
  return names ? versions.map((version) => describeVersion({ definition, names, version })) : [];
});

export function describeVersion(custom: CustomVersion): CustomResource {
  const { definition, names, version } = custom;
  const apiVersion = `${definition.spec.group}/${version.name}`;
  const view: ResourceView = {
    apiVersion,
    kind: names.kind,
    // Discovery describes every version, but only a request needs the compiled schema.
    get type() {
      return getCustomType(version);
    },
    present: (stored) => ({ ...stored, kind: names.kind }),
    store: (shown) => ({ ...shown, apiVersion }),
  };
  const { status, scale } = version.subresources ?? {};
  return {
    kind: getDefinedKind(definition),
    view,
    stored: view,
    subresources: [
      ...(status ? (["status"] as const) : []),
      ...(scale ? (["scale"] as const) : []),
    ],
    ...(scale && { scaleView: createScaleView(scale) }),
    custom,
  };
}

function createScaleView(paths: ScalePaths): ResourceView {
  const replicasPath = paths.specReplicasPath.slice(1);
  return {
    ...SCALE_VIEW,
    present: (stored) => ({
      ...SCALE_VIEW.present({ metadata: stored["metadata"] }),
      spec: { replicas: getNestedField(stored, replicasPath) ?? 0 },
      status: {
        replicas: getNestedField(stored, paths.statusReplicasPath.slice(1)) ?? 0,
        selector:
          paths.labelSelectorPath && getNestedField(stored, paths.labelSelectorPath.slice(1)),
      },
    }),
    store: (scale, live) =>
      withNestedField({ ...live }, replicasPath, getNestedField(scale, "spec.replicas") ?? 0),
  };
}
