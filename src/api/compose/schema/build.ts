import {
  declareIgnoredKey,
  declareRejectedKey,
  listOf,
  structOf,
  withRequiredKey,
  withShorthand,
} from "./decoders.ts";
import {
  booleanDecoder,
  byteSizeDecoder,
  createScalarDecoder,
  keyValuePairsDecoder,
  labelsDecoder,
  stringDecoder,
  stringListDecoder,
} from "./scalars.ts";
import { extraHostsDecoder, ulimitsDecoder } from "./service-values.ts";

const NOT_PASSED = "build the image with docker build to use it";

/**
 * Reads a build context, which is a local directory or a URL. A directory is made absolute, and a
 * URL is left for the builder to fetch.
 */
const contextValue = createScalarDecoder((text, { resolvePath }) =>
  /^([a-z-]+:\/\/|git@|github\.com\/)/.test(text) ? text : resolvePath(text),
);

const secret = withRequiredKey(
  "source",
  structOf({
    source: stringDecoder,
    target: stringDecoder,
    uid: declareIgnoredKey("set it with RUN --mount in the Dockerfile"),
    gid: declareIgnoredKey("set it with RUN --mount in the Dockerfile"),
    mode: declareRejectedKey("set it with RUN --mount in the Dockerfile"),
  }),
);

/** Schema of a service's `build` section. */
export const composeBuildSchema = withShorthand(
  "context",
  structOf({
    context: contextValue,
    dockerfile: stringDecoder,
    dockerfile_inline: stringDecoder,
    args: keyValuePairsDecoder,
    labels: labelsDecoder,
    target: stringDecoder,
    tags: stringListDecoder,
    network: stringDecoder,
    pull: booleanDecoder,
    no_cache: booleanDecoder,
    cache_from: stringListDecoder,
    cache_to: stringListDecoder,
    platforms: stringListDecoder,
    shm_size: byteSizeDecoder,
    extra_hosts: extraHostsDecoder,
    ulimits: ulimitsDecoder,
    isolation: stringDecoder,
    ssh: keyValuePairsDecoder,
    secrets: listOf(withShorthand("source", secret)),
    additional_contexts: declareRejectedKey(NOT_PASSED),
    no_cache_filter: declareIgnoredKey(NOT_PASSED),
    entitlements: declareIgnoredKey(NOT_PASSED),
    privileged: declareIgnoredKey(NOT_PASSED),
    provenance: declareIgnoredKey(NOT_PASSED),
    sbom: declareIgnoredKey(NOT_PASSED),
  }),
);
