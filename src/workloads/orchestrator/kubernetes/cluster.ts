import { containsAddress, parseCidr } from "../../../lib/util/net/subnet.ts";
import { DEFAULT_CLASS_ANNOTATION } from "../../../model/kubernetes/index.ts";
import {
  ENDPOINT_NETWORK,
  generateSwarmId,
  type NetworkSpec,
} from "../../../model/workload/index.ts";
import { createNetworkRow } from "../control/networks/create.ts";
import { INGRESS_CONTROLLER } from "./network/known-classes.ts";
import type { ReconcileContext } from "./reconcile-context.ts";
import { ensureDefaultRoles } from "./roles.ts";
import { INDEXES, TOPICS } from "./topics.ts";

/** The ID under which the objects that every cluster has are queued. */
export const CLUSTER_ID = "cluster";

const BUILT_IN_NAMESPACES = ["default", "kube-public", "kube-system"];
/**
 * Candidates for the pod subnet. The first candidate that is not used by a network or node is
 * chosen.
 */
const POD_SUBNETS = ["10.244.0.0/16", "10.245.0.0/16", "100.96.0.0/16", "172.30.0.0/16"];

/** Creates the objects that every cluster has. */
export function reconcileCluster(pass: ReconcileContext): void {
  for (const name of BUILT_IN_NAMESPACES) {
    const labels = { "kubernetes.io/metadata.name": name };
    pass.put({
      spec: {},
      status: { phase: "Active" },
      ...pass.getOrCreate("Namespace", name, { labels }),
    });
  }
  pass.subscribe(TOPICS.cluster);
  if (pass.view.cluster?.kubernetes?.accountKey !== undefined) ensureDefaultRoles(pass);
  if ([...pass.list(INDEXES.kind("StorageClass", ""))].length === 0) {
    const annotations = { [DEFAULT_CLASS_ANNOTATION]: "true" };
    pass.put({
      ...pass.getOrCreate("StorageClass", "local", { annotations }),
      provisioner: "kvorum.io/local",
      reclaimPolicy: "Delete",
      volumeBindingMode: "Immediate",
    });
  }
  if ([...pass.list(INDEXES.kind("IngressClass", ""))].length === 0)
    pass.put({
      ...pass.getOrCreate("IngressClass", "kvorum"),
      spec: { controller: INGRESS_CONTROLLER },
    });
}

/** Returns the ID of the pod network. If it is missing, creates it and returns `undefined`. */
export function ensurePodNetwork(pass: ReconcileContext): string | undefined {
  const id = pass.view.idOf("networks", ENDPOINT_NETWORK);
  if (id !== undefined) return id;
  const subnet = POD_SUBNETS.find((candidate) => isSubnetFree(pass, candidate));
  const spec: NetworkSpec = {
    Name: ENDPOINT_NETWORK,
    Labels: {},
    Driver: "overlay",
    Options: {},
    Internal: false,
    Attachable: true,
    Ingress: false,
    EnableIPv6: false,
    IPAM: { Driver: "default", Config: subnet === undefined ? [] : [{ Subnet: subnet }] },
  };
  pass.write({
    table: "networks",
    seen: 0,
    put: createNetworkRow(generateSwarmId(pass.random), spec),
  });
  pass.scheduleAt(0);
  return undefined;
}

function isSubnetFree({ view }: ReconcileContext, cidr: string): boolean {
  const getBase = (subnet: string): string => subnet.slice(0, subnet.indexOf("/"));
  const candidate = parseCidr(cidr);
  const subnets = [...view.networks.entries()].flatMap(([, { ipam }]) =>
    ipam.Config.flatMap(({ Subnet }) => Subnet ?? []),
  );
  const addresses = [...view.nodes.entries()].map(([, { status }]) => status.address);
  return (
    ![...addresses, ...subnets.map(getBase)].some((address) =>
      containsAddress(candidate, address),
    ) && !subnets.some((subnet) => containsAddress(parseCidr(subnet), getBase(cidr)))
  );
}
