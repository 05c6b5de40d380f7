import type { Context } from "koa";
import { splitApiVersion } from "../../../model/kubernetes/index.ts";
import { getApiPath } from "./resources.ts";

interface Group {
  readonly name: string;
  readonly versions: readonly { readonly groupVersion: string }[];
}

/** An entry of an `APIResourceList`. The name of a subresource has a slash. */
interface Resource {
  readonly name: string;
  readonly singularName?: string;
  readonly namespaced: boolean;
  readonly group?: string;
  readonly version?: string;
  readonly kind: string;
  readonly verbs: readonly string[];
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
}

const MEDIA_TYPE = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
const CORE_GROUP: Group = { name: "", versions: [{ groupVersion: "v1" }] };

/**
 * Returns the resources of all groups in one document, if the client asks for that form. It saves
 * a request per group version. `documents` has the separate documents, by path.
 */
export function findAggregatedDocument(
  http: Context,
  path: string,
  documents: ReadonlyMap<string, unknown>,
): object | undefined {
  if (path !== "/api" && path !== "/apis") return undefined;
  // Clients cache responses by URL.
  http.vary("Accept");
  if (!http.get("accept").includes(MEDIA_TYPE)) return undefined;
  const { groups = [CORE_GROUP] } = documents.get(path) as { groups?: readonly Group[] };
  const items = groups.map(({ name, versions }) => ({
    metadata: { name },
    versions: versions.map(({ groupVersion }) => {
      const { resources } = documents.get(getApiPath(groupVersion)) as { resources: Resource[] };
      return describeVersion(groupVersion, resources);
    }),
  }));
  http.set("Content-Type", MEDIA_TYPE);
  return {
    kind: "APIGroupDiscoveryList",
    apiVersion: "apidiscovery.k8s.io/v2",
    metadata: {},
    items,
  };
}

function describeVersion(groupVersion: string, entries: readonly Resource[]): object {
  const getResponseKind = ({ group = "", version = "", kind }: Resource) => ({
    group,
    version,
    kind,
  });
  const resources = entries
    .filter(({ name }) => !name.includes("/"))
    .map((main) => ({
      resource: main.name,
      responseKind: getResponseKind(main),
      scope: main.namespaced ? "Namespaced" : "Cluster",
      singularResource: main.singularName,
      verbs: main.verbs,
      shortNames: main.shortNames,
      categories: main.categories,
      subresources: entries
        .filter(({ name }) => name.startsWith(`${main.name}/`))
        .map((child) => ({
          subresource: child.name.slice(main.name.length + 1),
          responseKind: getResponseKind(child),
          verbs: child.verbs,
        })),
    }));
  return { version: splitApiVersion(groupVersion).version, resources, freshness: "Current" };
}
