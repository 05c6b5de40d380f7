import {
  ignored,
  listOf,
  type ReaderResult,
  refused,
  structOf,
  withRequired,
  withShorthand,
} from "./readers.ts";
import {
  booleanValue,
  byteSizeValue,
  keyValuePairs,
  labelsValue,
  parseWith,
  stringList,
  stringValue,
} from "./scalars.ts";
import { extraHostsValue, ulimitsValue } from "./service-values.ts";

const NOT_PASSED = "build the image with docker build to use it";

/**
 * Reads a build context, which is a local directory or a URL. A directory is made absolute, and a
 * URL is left for the builder to fetch.
 */
const contextValue = parseWith((text, { resolvePath }) =>
  /^([a-z-]+:\/\/|git@|github\.com\/)/.test(text) ? text : resolvePath(text),
);

const secret = withRequired(
  "source",
  structOf({
    source: stringValue,
    target: stringValue,
    uid: ignored("set it with RUN --mount in the Dockerfile"),
    gid: ignored("set it with RUN --mount in the Dockerfile"),
    mode: refused("set it with RUN --mount in the Dockerfile"),
  }),
);

/** Schema of a service's `build` section. */
export const buildSchema = withShorthand(
  "context",
  structOf({
    context: contextValue,
    dockerfile: stringValue,
    dockerfile_inline: stringValue,
    args: keyValuePairs,
    labels: labelsValue,
    target: stringValue,
    tags: stringList,
    network: stringValue,
    pull: booleanValue,
    no_cache: booleanValue,
    cache_from: stringList,
    cache_to: stringList,
    platforms: stringList,
    shm_size: byteSizeValue,
    extra_hosts: extraHostsValue,
    ulimits: ulimitsValue,
    isolation: stringValue,
    ssh: keyValuePairs,
    secrets: listOf(withShorthand("source", secret)),
    additional_contexts: refused(NOT_PASSED),
    no_cache_filter: ignored(NOT_PASSED),
    entitlements: ignored(NOT_PASSED),
    privileged: ignored(NOT_PASSED),
    provenance: ignored(NOT_PASSED),
    sbom: ignored(NOT_PASSED),
  }),
);
export type ComposeBuild = ReaderResult<typeof buildSchema>;
