import type { Random } from "../../../lib/platform/index.ts";
import { type NetworkSpec, newSwarmId, type SwarmChange } from "../../../model/index.ts";
import { newNetwork } from "./create.ts";

const PLAIN = { Options: {}, Internal: false, Attachable: false, Ingress: false, EnableIPv6: false } as const;
const PREDEFINED = { "com.docker.swarm.predefined": "true" } as const;
const FIRST: readonly NetworkSpec[] = [
  { ...PLAIN, Name: "ingress", Labels: {}, Driver: "overlay", Ingress: true, IPAM: { Driver: "default", Config: [] } },
  { ...PLAIN, Name: "bridge", Labels: PREDEFINED, Driver: "bridge" },
  { ...PLAIN, Name: "host", Labels: PREDEFINED, Driver: "host" },
];

/** The networks that a swarm begins with: the one of published ports, and names for those that each engine has for itself, so that services can ask for them. */
export function firstNetworks(random: Random): readonly SwarmChange[] {
  return FIRST.map((spec) => ({ table: "networks", seen: 0, put: newNetwork(newSwarmId(random), spec) }));
}
