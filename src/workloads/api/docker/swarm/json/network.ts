import { formatGoJsonTime } from "../../../../../lib/platform/index.ts";
import { isOlderApiVersion } from "../../../../../lib/util/api-version.ts";
import type {
  EngineNetwork,
  NetworkIpam,
  NetworkRow,
} from "../../../../../model/workload/index.ts";
import { omitEmptyList, omitZeroValues, serializeObjectMeta } from "./common.ts";

/** Serializes a network for `GET /networks/{id}`. Fields that are not yet allocated are empty. */
export function serializeNetwork(row: NetworkRow, version: string): EngineNetwork {
  const { spec, ipam, driverOptions } = row;
  const allocated = ipam.Config.length > 0 || Object.keys(driverOptions).length > 0;
  // With a driver other than overlay, each engine creates its own network and assigns its own
  // addresses.
  const isLocal = spec.Driver !== "overlay" && spec.Driver !== "";
  return {
    Name: spec.Name,
    Id: row.id,
    Created: formatGoJsonTime(row.createdAt),
    Scope: "swarm",
    Driver: allocated || isLocal ? spec.Driver : "",
    ...(!isOlderApiVersion(version, "1.48") && { EnableIPv4: true }),
    EnableIPv6: spec.EnableIPv6,
    IPAM: allocated
      ? { Driver: ipam.Driver, Options: ipam.Options ?? null, Config: ipam.Config }
      : { Driver: "", Options: null, Config: isLocal ? [] : null },
    Internal: spec.Internal,
    Attachable: spec.Attachable,
    Ingress: spec.Ingress,
    ConfigFrom: { Network: spec.ConfigFrom ?? "" },
    ConfigOnly: false,
    Containers: null,
    Options: allocated ? driverOptions : null,
    Labels: Object.keys(spec.Labels).length === 0 ? null : spec.Labels,
  };
}

/** Serializes a network in SwarmKit's format, as used in a task's network attachments. */
export function serializeAttachedNetwork(row: NetworkRow): Readonly<Record<string, unknown>> {
  const { spec, ipam, driverOptions } = row;
  return {
    ...serializeObjectMeta(row),
    Spec: {
      Name: spec.Name,
      Labels: spec.Labels,
      DriverConfiguration: {
        ...omitZeroValues({ Name: spec.Driver }),
        ...(Object.keys(spec.Options).length === 0 ? {} : { Options: spec.Options }),
      },
      ...omitZeroValues({
        IPv6Enabled: spec.EnableIPv6,
        Internal: spec.Internal,
        Attachable: spec.Attachable,
        Ingress: spec.Ingress,
      }),
      ...(spec.IPAM === undefined ? {} : { IPAMOptions: ipamJson(spec.IPAM) }),
      Scope: "swarm",
    },
    DriverState: {
      ...omitZeroValues({ Name: spec.Driver }),
      ...(Object.keys(driverOptions).length === 0 ? {} : { Options: driverOptions }),
    },
    IPAMOptions: ipamJson(ipam),
  };
}

function ipamJson({ Driver, Options, Config }: NetworkIpam): Readonly<Record<string, unknown>> {
  const configs = Config.map(({ Subnet, IPRange, Gateway }) =>
    omitZeroValues({ Subnet, Range: IPRange, Gateway }),
  );
  return {
    Driver: { ...omitZeroValues({ Name: Driver }), ...(Options === undefined ? {} : { Options }) },
    ...omitEmptyList("Configs", configs),
  };
}
