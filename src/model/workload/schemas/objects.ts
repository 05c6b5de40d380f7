import { dictionary, flag, list, oneOf, optional, record, text } from "../../../lib/util/schema.ts";
import { type ApplyRequest, OBJECT_KINDS } from "../apply.ts";
import type { RouteSpec } from "../routing.ts";
import type { NetworkIpam, NetworkSpec } from "../rows.ts";
import type { ConfigSpec, Labels, SecretSpec, VolumeSpec } from "../spec.ts";
import {
  annotations,
  driver,
  nonEmptyText,
  optionalFlag,
  optionalLabels,
  optionalText,
  owner,
  portReference,
  rejectUnknownFields,
  withDefault,
} from "./common.ts";
import { serviceSpecSchema } from "./service.ts";

const ipam = record<NetworkIpam>({
  Driver: withDefault(text, "default"),
  Options: optionalLabels,
  Config: list(
    record({
      Subnet: optionalText,
      IPRange: optionalText,
      Gateway: optionalText,
      AuxiliaryAddresses: optionalLabels,
    }),
  ),
});

export const networkSpecSchema = record<NetworkSpec>({
  ...annotations,
  Driver: withDefault(text, "overlay"),
  Options: withDefault(dictionary(text), {}),
  Internal: withDefault(flag, false),
  Attachable: withDefault(flag, false),
  Ingress: withDefault(flag, false),
  EnableIPv6: withDefault(flag, false),
  IPAM: optional(ipam),
  ConfigFrom: optionalText,
  Scope: optionalText,
});

const namedDriver = optional(
  record<{ readonly Name: string; readonly Options?: Labels }>({
    Name: text,
    Options: optionalLabels,
  }),
);
const dataFields = {
  ...annotations,
  Data: optionalText,
  Entries: optionalLabels,
  Templating: namedDriver,
};
export const secretSpecSchema = record<SecretSpec>({ ...dataFields, Driver: namedDriver });
export const configSpecSchema = record<ConfigSpec>(dataFields);

const volumeSpec = record<VolumeSpec>({
  ...annotations,
  LocalName: optionalText,
  Driver: optional(driver),
});

const routeSpec = record<RouteSpec>({
  ...annotations,
  Rules: list(
    record({
      Host: text,
      Path: text,
      Match: oneOf("exact", "prefix", "default"),
      Backend: record({
        Kind: oneOf("endpoint", "service"),
        Name: nonEmptyText,
        Port: portReference,
      }),
    }),
  ),
  Tls: optional(list(record({ Hosts: list(text), Secret: nonEmptyText }))),
});

export const applyRequestSchema = rejectUnknownFields(
  record<ApplyRequest>({
    namespace: optional(nonEmptyText),
    owner: optional(owner),
    networks: optional(list(networkSpecSchema)),
    secrets: optional(list(secretSpecSchema)),
    configs: optional(list(configSpecSchema)),
    volumes: optional(list(volumeSpec)),
    services: optional(list(serviceSpecSchema)),
    routes: optional(list(routeSpec)),
    remove: optional(
      list(record({ kind: oneOf(...OBJECT_KINDS), name: text, ifUnused: optionalFlag })),
    ),
    dryRun: optionalFlag,
  }),
);
