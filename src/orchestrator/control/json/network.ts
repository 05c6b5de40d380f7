import { goJsonTime } from "../../../lib/platform/index.ts";
import type { NetworkIpam, NetworkRow } from "../../../model/index.ts";
import { filledIn, listed, metaJson } from "./common.ts";

/** A network as `GET /networks/{id}` gives it. What the allocator has not given yet is empty. */
export function networkJson(row: NetworkRow): Readonly<Record<string, unknown>> {
  const { spec, ipam, driverOptions } = row;
  const allocated = ipam.Config.length > 0 || Object.keys(driverOptions).length > 0;
  // other drivers give each engine a network of its own, with addresses of its own
  const isLocal = spec.Driver !== "overlay" && spec.Driver !== "";
  return {
    Name: spec.Name,
    Id: row.id,
    Created: goJsonTime(row.createdAt),
    Scope: "swarm",
    Driver: allocated || isLocal ? spec.Driver : "",
    EnableIPv6: spec.EnableIPv6,
    IPAM: allocated ? { Driver: ipam.Driver, Options: ipam.Options ?? null, Config: ipam.Config } : { Driver: "", Options: null, Config: isLocal ? [] : null },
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

/** The same in the words of SwarmKit, as a task's attachments have it. */
export function attachedNetworkJson(row: NetworkRow): Readonly<Record<string, unknown>> {
  const { spec, ipam, driverOptions } = row;
  return {
    ...metaJson(row),
    Spec: {
      Name: spec.Name,
      Labels: spec.Labels,
      DriverConfiguration: { ...filledIn({ Name: spec.Driver }), ...(Object.keys(spec.Options).length === 0 ? {} : { Options: spec.Options }) },
      ...filledIn({ IPv6Enabled: spec.EnableIPv6, Internal: spec.Internal, Attachable: spec.Attachable, Ingress: spec.Ingress }),
      ...(spec.IPAM === undefined ? {} : { IPAMOptions: ipamJson(spec.IPAM) }),
      Scope: "swarm",
    },
    DriverState: { ...filledIn({ Name: spec.Driver }), ...(Object.keys(driverOptions).length === 0 ? {} : { Options: driverOptions }) },
    IPAMOptions: ipamJson(ipam),
  };
}

function ipamJson({ Driver, Options, Config }: NetworkIpam): Readonly<Record<string, unknown>> {
  const configs = Config.map(({ Subnet, IPRange, Gateway }) => filledIn({ Subnet, Range: IPRange, Gateway }));
  return { Driver: { ...filledIn({ Name: Driver }), ...(Options === undefined ? {} : { Options }) }, ...listed("Configs", configs) };
}
