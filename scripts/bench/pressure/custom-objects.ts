// Creates the custom resources of the scenario, and the informers that watch them.
import { mapConcurrently } from "../../../src/lib/util/async/concurrency-limiter.ts";
import { DEFINITIONS } from "../../../test/support/webhooks.ts";
import type { Caller } from "./caller.ts";

const CONCURRENCY = 32;
/** With their descriptions, this many fields make a definition of about 100 KB. */
const FIELDS = 300;
/** An informer lists again after this time, which is far more often than a real one does. */
const WATCH_SECONDS = 30;

const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const getPath = (kind: number): string => `/apis/example.com/v1/namespaces/default/kind${kind}s`;

/** Creates definitions with a pattern and a CEL rule, and spreads the objects over them. */
export async function createCustomObjects(
  kubernetes: Caller,
  { definitions, objects }: { readonly definitions: number; readonly objects: number },
): Promise<void> {
  const field = { type: "string", pattern: "^[a-z0-9.]+$", description: "x".repeat(300) };
  const spec = {
    type: "object",
    properties: Object.fromEntries(range(FIELDS).map((at) => [`field${at}`, field])),
    "x-kubernetes-validations": [{ rule: "self.field0 != self.field1" }],
  };
  const schema = { openAPIV3Schema: { type: "object", properties: { spec } } };
  for (const at of range(definitions))
    await kubernetes.require("POST", DEFINITIONS, {
      metadata: { name: `kind${at}s.example.com` },
      spec: {
        group: "example.com",
        scope: "Namespaced",
        names: { plural: `kind${at}s`, kind: `Kind${at}` },
        versions: [{ name: "v1", served: true, storage: true, schema }],
      },
    });
  const values = Object.fromEntries(range(20).map((at) => [`field${at}`, `value${at}`]));
  await mapConcurrently(range(objects), CONCURRENCY, (at) =>
    kubernetes.require("POST", getPath(at % definitions), {
      metadata: { name: `object${at}` },
      spec: values,
    }),
  );
}

/** Changes one of the first objects, of which each definition has one. */
export async function editCustomObject(kubernetes: Caller, kind: number): Promise<void> {
  const spec = { field0: String(performance.now()) };
  await kubernetes.require("PATCH", `${getPath(kind)}/object${kind}`, { spec });
}

/** Starts the informers, each of which receives the objects of a kind and then their changes. */
export async function runInformers(
  servers: readonly Caller[],
  { definitions, informers }: { readonly definitions: number; readonly informers: number },
): Promise<void> {
  const query = `?watch=true&allowWatchBookmarks=true&timeoutSeconds=${WATCH_SECONDS}`;
  await Promise.all(
    range(informers).map((at) =>
      servers[at % servers.length]?.require("GET", getPath(at % definitions) + query),
    ),
  );
}
