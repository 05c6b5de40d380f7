import type { RandomSource } from "../../../../lib/platform/index.ts";
import {
  generateSwarmId,
  type NetworkSpec,
  type WorkloadChange,
} from "../../../../model/workload/index.ts";
import { createNetworkRow } from "./create.ts";

const PLAIN = {
  Options: {},
  Internal: false,
  Attachable: false,
  Ingress: false,
  EnableIPv6: false,
} as const;
const PREDEFINED = { "com.docker.swarm.predefined": "true" } as const;
const DEFAULT_NETWORKS: readonly NetworkSpec[] = [
  {
    ...PLAIN,
    Name: "ingress",
    Labels: {},
    Driver: "overlay",
    Ingress: true,
    IPAM: { Driver: "default", Config: [] },
  },
  { ...PLAIN, Name: "bridge", Labels: PREDEFINED, Driver: "bridge" },
  { ...PLAIN, Name: "host", Labels: PREDEFINED, Driver: "host" },
];

/**
 * Creates the initial networks of a swarm: `ingress`, and placeholders that let services refer to
 * each engine's `bridge` and `host` networks.
 */
export function createDefaultNetworks(random: RandomSource): readonly WorkloadChange[] {
  return DEFAULT_NETWORKS.map((spec) => ({
    table: "networks",
    seen: 0,
    put: createNetworkRow(generateSwarmId(random), spec),
  }));
}
