import { matchesLabelRequirements } from "../../../lib/util/label-selector.ts";
import { getResource, iterateResources } from "../../../model/index.ts";
import {
  coversPort,
  DNS_MEMBER_ID,
  type EndpointPort,
  matchesPeers,
  NAMESPACE_NAME_LABEL,
  type PolicyMember,
  type PolicyRule,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import type { SelectorIndex } from "../selector-index.ts";
import { listSystemMembers, toPodMember, toResourceEntry } from "./entries.ts";
import { findPodNetwork } from "./table.ts";

/** A pod that policies isolate from incoming connections. */
interface IsolatedPod {
  readonly member: PolicyMember;
  /** The name of one of those policies. */
  readonly policy: string;
  /** Their rules that admit a node's proxy. */
  readonly rules: PolicyRule[];
}

/** Finds the pods that network policies close to the proxies of all nodes. */
export class ProxyAccessIndex {
  readonly #isolated = new Map<string, IsolatedPod>();

  /** Reads the policies of a view, whose tasks `pods` has indexed. Yields after each unit of work. */
  *load(view: WorkloadStateView, pods: SelectorIndex): Generator<void, void> {
    const network = findPodNetwork(view);
    if (network === undefined) return;
    const proxies = listSystemMembers(network).filter(({ id }) => id !== DNS_MEMBER_ID);
    const system = proxies[0]?.namespace;
    if (system === undefined) return;
    const systemLabels = {
      ...getResource(view.resources, "Namespace", "", system)?.object.metadata.labels,
      [NAMESPACE_NAME_LABEL]: system,
    };
    for (const row of iterateResources(view.resources, "NetworkPolicy")) {
      yield;
      const entry = toResourceEntry(row);
      if (entry?.kind !== "policy" || entry.ingress === undefined) continue;
      const rules: PolicyRule[] = [];
      for (const rule of entry.ingress) {
        if (proxies.some((proxy) => matchesPeers(rule.peers, proxy, systemLabels)))
          rules.push(rule);
        yield;
      }
      const labels = row.object.spec?.podSelector?.matchLabels ?? {};
      for (const id of pods.listObjects({ namespace: entry.namespace, labels })) {
        yield;
        const task = view.tasks.get(id);
        const member = task && toPodMember(task, network.id);
        if (!member || !matchesLabelRequirements(entry.selector, member.labels)) continue;
        const pod = this.#isolated.get(id) ?? {
          member,
          policy: row.object.metadata.name,
          rules: [],
        };
        for (const rule of rules) pod.rules.push(rule);
        this.#isolated.set(id, pod);
      }
    }
  }

  /** Returns the name of a policy that isolates a pod, if none admits a proxy to its target port. */
  findBlockingPolicy(taskId: string, { TargetPort, Protocol }: EndpointPort): string | undefined {
    const pod = this.#isolated.get(taskId);
    if (pod === undefined) return undefined;
    const named = pod.member.ports.find(({ Name }) => Name === TargetPort);
    const port = { Protocol, TargetPort: named?.Port ?? Number(TargetPort) };
    return pod.rules.some((rule) => coversPort(rule, port, pod.member)) ? undefined : pod.policy;
  }
}
