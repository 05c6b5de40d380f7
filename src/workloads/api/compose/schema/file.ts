import { findClosestWord } from "../../../../lib/util/closest-word.ts";
import {
  declareIgnoredKey,
  listOf,
  mappingOf,
  oneOrMany,
  shortOrLongSyntax,
  structOf,
  withRequiredKey,
  withShorthand,
  type YamlDecoder,
  type YamlDecoderResult,
} from "./decoders.ts";
import { booleanDecoder, hostPathDecoder, labelsDecoder, stringDecoder } from "./scalars.ts";
import { SERVICE_FIELDS, serviceSchema } from "./service.ts";

const RESOURCE_FIELDS = {
  name: stringDecoder,
  /** `external` is either a boolean or, in the legacy syntax, a mapping with a `name`. */
  external: shortOrLongSyntax<{ readonly name?: string } | boolean>(
    booleanDecoder,
    structOf({ name: stringDecoder }),
  ),
  labels: labelsDecoder,
  driver: stringDecoder,
  driver_opts: labelsDecoder,
} as const;

const volume = structOf(RESOURCE_FIELDS);

const subnet = structOf({
  subnet: stringDecoder,
  gateway: stringDecoder,
  ip_range: stringDecoder,
  aux_addresses: declareIgnoredKey("keep addresses free with ip_range"),
});

const network = structOf({
  ...RESOURCE_FIELDS,
  attachable: booleanDecoder,
  internal: booleanDecoder,
  enable_ipv4: booleanDecoder,
  enable_ipv6: booleanDecoder,
  ipam: structOf({ driver: stringDecoder, config: listOf(subnet), options: labelsDecoder }),
});

const fileSource = structOf({
  ...RESOURCE_FIELDS,
  file: hostPathDecoder,
  environment: stringDecoder,
  content: stringDecoder,
  template_driver: stringDecoder,
});

const include = withShorthand(
  "path",
  withRequiredKey(
    "path",
    structOf({
      path: oneOrMany(hostPathDecoder),
      env_file: oneOrMany(hostPathDecoder),
      project_directory: hostPathDecoder,
    }),
  ),
);

const version: YamlDecoder<string> = (value, context) => {
  const text = stringDecoder(value, context);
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
    name: stringDecoder,
    include: listOf(include),
    services: mappingOf(serviceSchema),
    networks: mappingOf(network),
    volumes: mappingOf(volume),
    secrets: mappingOf(fileSource),
    configs: mappingOf(fileSource),
    models: declareIgnoredKey("Docker Model Runner is not available in a cluster"),
  },
  hintAtTopLevel,
);

export type ComposeDocument = YamlDecoderResult<typeof composeFileSchema>;
export type ComposeInclude = YamlDecoderResult<typeof include>;
/** The keys that networks, volumes, secrets and configs have in common. */
export type ComposeResource = YamlDecoderResult<typeof volume>;
export type ComposeNetwork = YamlDecoderResult<typeof network>;
export type ComposeFileSource = YamlDecoderResult<typeof fileSource>;

export const RESOURCE_SECTIONS = ["networks", "volumes", "secrets", "configs"] as const;
export type ResourceSection = (typeof RESOURCE_SECTIONS)[number];
