import {
  booleanSchema,
  dictionary,
  list,
  nonNegativeIntSchema,
  oneOf,
  optional,
  record,
  stringSchema,
} from "../../../lib/util/schema.ts";
import { type ApplyRequest, OBJECT_KINDS } from "../apply.ts";
import type { RouteRule, RouteSpec } from "../network/routing.ts";
import type {
  EngineVolume,
  NetworkIpam,
  NetworkSpec,
  VolumeInventory,
  VolumeWriter,
} from "../rows.ts";
import type { ConfigSpec, Labels, SecretSpec, VolumeSpec } from "../spec.ts";
import {
  annotationFieldSchemas,
  driverConfigSchema,
  nonEmptyStringSchema,
  optionalBooleanSchema,
  optionalLabelsSchema,
  optionalStringSchema,
  ownerSchema,
  portReferenceSchema,
  rejectUnknownFields,
  uint64NumberSchema,
  withDefault,
} from "./common.ts";
import { serviceSpecSchema } from "./service.ts";

const ipam = record<NetworkIpam>({
  Driver: withDefault(stringSchema, "default"),
  Options: optionalLabelsSchema,
  Config: list(
    record({
      Subnet: optionalStringSchema,
      IPRange: optionalStringSchema,
      Gateway: optionalStringSchema,
      AuxiliaryAddresses: optionalLabelsSchema,
    }),
  ),
});

export const networkSpecSchema = record<NetworkSpec>({
  ...annotationFieldSchemas,
  Driver: withDefault(stringSchema, "overlay"),
  Options: withDefault(dictionary(stringSchema), {}),
  Internal: withDefault(booleanSchema, false),
  Attachable: withDefault(booleanSchema, false),
  Ingress: withDefault(booleanSchema, false),
  EnableIPv6: withDefault(booleanSchema, false),
  IPAM: optional(ipam),
  ConfigFrom: optionalStringSchema,
  Scope: optionalStringSchema,
});

const namedDriver = optional(
  record<{ readonly Name: string; readonly Options?: Labels }>({
    Name: stringSchema,
    Options: optionalLabelsSchema,
  }),
);
const dataFields = {
  ...annotationFieldSchemas,
  Data: optionalStringSchema,
  Entries: optionalLabelsSchema,
  Templating: namedDriver,
};
export const secretSpecSchema = record<SecretSpec>({ ...dataFields, Driver: namedDriver });
export const configSpecSchema = record<ConfigSpec>(dataFields);

const volumeSpec = record<Omit<VolumeSpec, "HostPath" | "Exclusive" | "Dedicated">>({
  ...annotationFieldSchemas,
  LocalName: optionalStringSchema,
  Driver: optional(driverConfigSchema),
});

export const volumeInventorySchema = record<VolumeInventory>({
  volumes: list(
    record<EngineVolume>({
      localName: stringSchema,
      id: optionalStringSchema,
      name: optionalStringSchema,
      owner: optionalStringSchema,
      generation: optional(nonNegativeIntSchema),
      service: optionalStringSchema,
      slot: optional(nonNegativeIntSchema),
      target: optionalStringSchema,
      namespaceUid: optionalStringSchema,
      taskId: optionalStringSchema,
      isEmpty: optionalBooleanSchema,
    }),
  ),
  isPartial: optionalBooleanSchema,
  paths: optional(dictionary(oneOf("absent", "empty", "data"))),
  writers: optional(
    list(
      record<VolumeWriter>({
        localName: stringSchema,
        container: stringSchema,
        service: optionalStringSchema,
      }),
    ),
  ),
});

const routeSpec = record<RouteSpec>({
  ...annotationFieldSchemas,
  Rules: list(
    record<Omit<RouteRule, "Options">>({
      Host: stringSchema,
      Path: stringSchema,
      Match: oneOf("exact", "prefix", "default"),
      Backend: record({
        Kind: oneOf("endpoint", "service"),
        Name: nonEmptyStringSchema,
        Port: portReferenceSchema,
      }),
    }),
  ),
  Tls: optional(list(record({ Hosts: list(stringSchema), Secret: nonEmptyStringSchema }))),
});

export const applyRequestSchema = rejectUnknownFields(
  record<ApplyRequest>({
    namespace: optional(nonEmptyStringSchema),
    owner: optional(ownerSchema),
    networks: optional(list(networkSpecSchema)),
    secrets: optional(list(secretSpecSchema)),
    configs: optional(list(configSpecSchema)),
    volumes: optional(list(volumeSpec)),
    services: optional(list(serviceSpecSchema)),
    routes: optional(list(routeSpec)),
    remove: optional(
      list(
        record({
          kind: oneOf(...OBJECT_KINDS),
          name: stringSchema,
          ifUnused: optionalBooleanSchema,
        }),
      ),
    ),
    orphans: optional(list(stringSchema)),
    expectedVersions: optional(list(record({ id: stringSchema, version: uint64NumberSchema }))),
    dryRun: optionalBooleanSchema,
  }),
);
