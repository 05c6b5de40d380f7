import { findClosestWord } from "../../../lib/util/closest-word.ts";
import {
  ignored,
  listOf,
  mappingOf,
  oneOrMany,
  type Reader,
  type ReaderResult,
  shortOrLong,
  structOf,
  withRequired,
  withShorthand,
} from "./readers.ts";
import { booleanValue, labelsValue, pathValue, stringValue } from "./scalars.ts";
import { SERVICE_FIELDS, serviceSchema } from "./service.ts";

const RESOURCE_FIELDS = {
  name: stringValue,
  /** `external` is either a boolean or, in the legacy syntax, a mapping with a `name`. */
  external: shortOrLong<{ readonly name?: string } | boolean>(
    booleanValue,
    structOf({ name: stringValue }),
  ),
  labels: labelsValue,
  driver: stringValue,
  driver_opts: labelsValue,
} as const;

const volume = structOf(RESOURCE_FIELDS);

const subnet = structOf({
  subnet: stringValue,
  gateway: stringValue,
  ip_range: stringValue,
  aux_addresses: ignored("keep addresses free with ip_range"),
});

const network = structOf({
  ...RESOURCE_FIELDS,
  attachable: booleanValue,
  internal: booleanValue,
  enable_ipv4: booleanValue,
  enable_ipv6: booleanValue,
  ipam: structOf({ driver: stringValue, config: listOf(subnet), options: labelsValue }),
});

const fileSource = structOf({
  ...RESOURCE_FIELDS,
  file: pathValue,
  environment: stringValue,
  content: stringValue,
  template_driver: stringValue,
});

const include = withShorthand(
  "path",
  withRequired(
    "path",
    structOf({
      path: oneOrMany(pathValue),
      env_file: oneOrMany(pathValue),
      project_directory: pathValue,
    }),
  ),
);

const version: Reader<string> = (value, context) => {
  const text = stringValue(value, context);
  const warn = (message: string): void => context.diagnostics.warn(value.at, message);
  if (!/^[23](\.\d+)?$/.test(text))
    warn(`${JSON.stringify(text)} is not a Compose file version; remove the line`);
  else if (context.dialect === "stack" && !text.startsWith("3"))
    warn("docker stack requires version 3; Kvorum ignores the version");
  return text;
};

function hintAtTopLevel(key: string): string {
  const serviceKey = findClosestWord(key, Object.keys(SERVICE_FIELDS));
  return serviceKey === undefined
    ? "; if this is a service, indent it under services"
    : `; did you mean ${JSON.stringify(serviceKey)}, indented under a service?`;
}

/** Schema of a Compose file. */
export const composeFileSchema = structOf(
  {
    version,
    name: stringValue,
    include: listOf(include),
    services: mappingOf(serviceSchema),
    networks: mappingOf(network),
    volumes: mappingOf(volume),
    secrets: mappingOf(fileSource),
    configs: mappingOf(fileSource),
    models: ignored("Docker Model Runner is not available in a cluster"),
  },
  hintAtTopLevel,
);

export type ComposeDocument = ReaderResult<typeof composeFileSchema>;
export type ComposeInclude = ReaderResult<typeof include>;
/** The keys that networks, volumes, secrets and configs have in common. */
export type ComposeResource = ReaderResult<typeof volume>;
export type ComposeNetwork = ReaderResult<typeof network>;
export type ComposeFileSource = ReaderResult<typeof fileSource>;

export const RESOURCE_SECTIONS = ["networks", "volumes", "secrets", "configs"] as const;
export type ResourceSection = (typeof RESOURCE_SECTIONS)[number];
