import { containsSubnet, formatSubnet, parseCidr, parseCidrs } from "../../lib/util/net/subnet.ts";
import type { Service } from "./networking.ts";

/** Which clients may use the ports that a Kubernetes Service opens on the nodes. */
export interface ServiceAccess {
  /** The networks that clients must be in. Absent if every client is allowed. */
  readonly allow?: readonly string[];
  /** Why the ports stay closed. It starts with the path of the field that cannot be enforced. */
  readonly closed?: string;
}

const RANGES_ANNOTATION = "service.beta.kubernetes.io/load-balancer-source-ranges";
const PRIVATE_NETWORKS = [
  ...["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "127.0.0.0/8"],
  ...["fc00::/7", "::1/128"],
];
const CLOUD_ANNOTATION =
  /^(service\.(beta\.)?kubernetes\.io|networking\.gke\.io|cloud\.google\.com|load-balancer\.hetzner\.cloud|oci(-network-load-balancer)?\.oraclecloud\.com)\//;
/** Matches `name=value` of the annotations that ask a cloud for an internal load balancer. */
const INTERNAL_SETTING =
  /(^|-)(internal(-load-balancer)?|disable-public-network)=|-(scheme|type|network)=(internal|intranet|private)$/i;
/** Matches the names under which clouds attach a firewall to a load balancer. */
const FIREWALL_NAME =
  /(^|-)(security-groups?|allowed-(ip-ranges|service-tags)|(allow|deny)-rules|firewall-(acl|id)|acl-(id|status))($|-prefix-lists$)/;
const DISABLED_VALUE = /^(|0|false|off|none)$/i;

/** Reads the source ranges of a Service, and the cloud annotations that restrict its clients. */
export function readServiceAccess({ metadata, spec }: Service): ServiceAccess {
  if (spec.type !== "LoadBalancer" && spec.type !== "NodePort") return {};
  const { annotations = {} } = metadata;
  // As in Kubernetes, the field takes precedence over the annotation.
  const [path, texts] = spec.loadBalancerSourceRanges?.length
    ? ["spec.loadBalancerSourceRanges", spec.loadBalancerSourceRanges]
    : [`metadata.annotations[${RANGES_ANNOTATION}]`, splitList(annotations[RANGES_ANNOTATION])];
  const ranges = texts.map((text) => text.trim());
  const invalid = ranges.find((range) => parseCidr(range) === undefined);
  if (invalid !== undefined)
    return { closed: `${path}: expected networks such as 10.0.0.0/8, not "${invalid}"` };
  let isInternal = false;
  for (const key of spec.type === "LoadBalancer" ? Object.keys(annotations).sort() : []) {
    const value = annotations[key]?.trim() ?? "";
    if (!CLOUD_ANNOTATION.test(key) || DISABLED_VALUE.test(value)) continue;
    const name = key.slice(key.indexOf("/") + 1);
    if (FIREWALL_NAME.test(name))
      return {
        closed: `metadata.annotations[${key}]: Kvorum cannot enforce it; replace it with spec.loadBalancerSourceRanges`,
      };
    isInternal ||= INTERNAL_SETTING.test(`${name}=${value}`);
  }
  if (ranges.length === 0) return isInternal ? { allow: PRIVATE_NETWORKS } : {};
  if (!isInternal) return { allow: ranges };
  const allow = intersectWithPrivateNetworks(ranges);
  return allow.length > 0
    ? { allow }
    : { closed: `${path}: an internal load balancer needs a range of private addresses` };
}

function splitList(text = ""): readonly string[] {
  return text.trim() === "" ? [] : text.split(",");
}

function intersectWithPrivateNetworks(ranges: readonly string[]): readonly string[] {
  const networks = parseCidrs(PRIVATE_NETWORKS);
  return parseCidrs(ranges)
    .flatMap((range) =>
      networks.some((network) => containsSubnet(network, range))
        ? [range]
        : networks.filter((network) => containsSubnet(range, network)),
    )
    .map(formatSubnet);
}
