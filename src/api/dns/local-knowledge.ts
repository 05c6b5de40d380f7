// Corrects an answer that may be stale with what the agent knows without the servers.
import type { Clock } from "../../lib/platform/index.ts";
import {
  type InstanceWithChecks,
  isMaintenanceCheck,
  type LastAnswer,
  MAX_SMALL_LOOKUP_ROWS,
  SERF_CHECK_ID,
  type ServiceInstance,
} from "../../model/index.ts";
import type { DnsMemberList, DnsRegistrations } from "./interfaces.ts";
import { SHORT_CACHE_TTL_MS } from "./limits.ts";
import { countRows, FAILED_LOOKUP, type LookupResult, type NamedLookup } from "./lookups.ts";
import { getServiceKey } from "./questions.ts";
import type { DnsSettings } from "./settings.ts";

interface LocalKnowledgeOptions {
  readonly clock: Pick<Clock, "now">;
  readonly datacenter: string;
  readonly nodeName: string;
  readonly members: DnsMemberList | undefined;
  readonly registrations: DnsRegistrations | undefined;
}

type Last = LastAnswer<LookupResult>;

/** Applies failed nodes, the agent's own checks and its own maintenance to results. */
export class LocalKnowledge {
  readonly #options: LocalKnowledgeOptions;
  /** A large result is corrected only once a second. */
  readonly #corrected = new WeakMap<
    object,
    { readonly at: number; readonly found: LookupResult }
  >();

  constructor(options: LocalKnowledgeOptions) {
    this.#options = options;
  }

  /**
   * Returns a result without the instances that are known to be unavailable. `related` has the last
   * answers for the same service, with and without tags.
   */
  correct(
    lookup: NamedLookup,
    result: LookupResult,
    settings: DnsSettings,
    related: ReadonlyMap<string, Last> = new Map(),
  ): LookupResult {
    const now = this.#options.clock.now();
    const known = this.#corrected.get(result);
    if (known !== undefined && now - known.at < SHORT_CACHE_TTL_MS) return known.found;
    const found = this.#apply(lookup, selectNewest(lookup, result, related), settings);
    if (countRows(result) > MAX_SMALL_LOOKUP_ROWS) this.#corrected.set(result, { at: now, found });
    return found;
  }

  #apply(lookup: NamedLookup, result: LookupResult, { failOpen }: DnsSettings): LookupResult {
    let found = this.#omitUnavailable(result, lookup.datacenter);
    if (failOpen && result.kind === "instances" && !hasHealthyInstance(found)) {
      const isLocal = lookup.datacenter === this.#options.datacenter;
      const instances = result.instances.filter((each) => !isLocal || !this.#isWithdrawn(each));
      found = { ...result, instances };
    }
    if (countRows(found) > 0) return found;
    // Other instances may have replaced the dead ones, so the name is not known to be absent. A new
    // local instance is not served, because only the servers know whether DNS may read it.
    return countRows(result) > 0 || this.#isRegisteredHere(lookup) ? FAILED_LOOKUP : found;
  }

  /** Reports whether an instance's node has left, or this agent has drained or removed it. */
  #isWithdrawn({ node, service }: InstanceWithChecks): boolean {
    const { members, registrations, nodeName } = this.#options;
    if (node.node !== nodeName) return members?.member(node.node)?.status === "left";
    const checks = registrations?.checksOf(service.id) ?? [];
    return (
      this.#isDeregistered(service) || checks.some(({ checkId }) => isMaintenanceCheck(checkId))
    );
  }

  /** Reports whether this agent no longer has an instance of its node. The leader adds `consul`. */
  #isDeregistered({ id }: ServiceInstance): boolean {
    const { registrations } = this.#options;
    return id !== "consul" && registrations !== undefined && !registrations.service(id);
  }

  #isRegisteredHere(lookup: NamedLookup): boolean {
    const { registrations, datacenter } = this.#options;
    if (lookup.kind !== "instances" || lookup.datacenter !== datacenter || lookup.connect)
      return false;
    const { service, tag } = lookup;
    return (registrations?.services() ?? []).some(
      (own) => own.service.toLowerCase() === service && (tag === "" || hasTag(own, tag)),
    );
  }

  /** Omits dead nodes, and this node's instances that have become critical, or are gone. */
  #omitUnavailable(result: LookupResult, datacenter: string): LookupResult {
    const { members, registrations, nodeName, datacenter: ownDatacenter } = this.#options;
    const origin = result.kind === "query" ? result.found?.datacenter : datacenter;
    if (members === undefined || origin !== ownDatacenter) return result;
    const isLive = ({ node, checks }: Pick<InstanceWithChecks, "node" | "checks">): boolean => {
      const status = members.member(node.node)?.status;
      // A node that gossip does not list is either external, or an agent that has been removed.
      if (status === undefined) return !checks.some(({ checkId }) => checkId === SERF_CHECK_ID);
      return status !== "failed" && status !== "left";
    };
    const isAvailable = (instance: InstanceWithChecks): boolean => {
      const { node, service, checks } = instance;
      if (node.node === nodeName && this.#isDeregistered(service)) return false;
      // The response already handles a known critical check, which a prepared query may ignore.
      const isUndecided = node.node === nodeName && !checks.some(isCritical);
      return (
        isLive(instance) && !(isUndecided && registrations?.checksOf(service.id).some(isCritical))
      );
    };
    if (result.kind === "instances")
      return { ...result, instances: result.instances.filter(isAvailable) };
    if (result.kind === "query" && result.found !== undefined) {
      const instances = result.found.instances.filter(isAvailable);
      return { ...result, found: { ...result.found, instances } };
    }
    if (result.kind === "node" && result.node !== undefined)
      return isLive({ node: result.node, checks: [] }) ? result : FAILED_LOOKUP;
    return result;
  }
}

/** Updates the instances of a service from the newer answers with, or without, a tag. */
function selectNewest(
  lookup: NamedLookup,
  result: LookupResult,
  related: ReadonlyMap<string, Last>,
): LookupResult {
  if (lookup.kind !== "instances") return result;
  const serviceKey = getServiceKey(lookup);
  const own = related.get(serviceKey + lookup.tag);
  if (own === undefined) return result;
  if (lookup.tag !== "") {
    const whole = related.get(serviceKey);
    if (whole === undefined || !isNewer(whole, own)) return result;
    const instances = listInstances(whole).filter(({ service }) => hasTag(service, lookup.tag));
    return { kind: "instances", instances };
  }
  const newer = [...related].filter(([, other]) => isNewer(other, own));
  let instances = listInstances(own);
  for (const [key, tagged] of newer.sort(([, a], [, b]) => b.stalenessMs - a.stalenessMs))
    instances = replaceTagged(instances, key.slice(serviceKey.length), listInstances(tagged));
  return { kind: "instances", instances };
}

function replaceTagged(
  known: readonly InstanceWithChecks[],
  tag: string,
  tagged: readonly InstanceWithChecks[],
): readonly InstanceWithChecks[] {
  const identify = ({ node, service }: InstanceWithChecks): string => `${node.node}/${service.id}`;
  const ids = new Set(tagged.map(identify));
  const others = known.filter((one) => !hasTag(one.service, tag) && !ids.has(identify(one)));
  // An instance may only have lost its tag, so the service is not known to be absent.
  return tagged.length + others.length === 0 ? known : [...tagged, ...others];
}

/** Compares the times too, because the indexes of a rebuilt cluster start again. */
function isNewer(answer: Last, other: Last): boolean {
  const hasHigherIndex = (answer.meta?.index ?? 0) > (other.meta?.index ?? 0);
  return hasHigherIndex && answer.stalenessMs <= other.stalenessMs;
}

function listInstances({ value }: Last): readonly InstanceWithChecks[] {
  return value.kind === "instances" ? value.instances : [];
}

function hasHealthyInstance(found: LookupResult): boolean {
  return (
    found.kind === "instances" && found.instances.some(({ checks }) => !checks.some(isCritical))
  );
}

function hasTag({ tags }: Pick<ServiceInstance, "tags">, tag: string): boolean {
  return tags?.some((each) => each.toLowerCase() === tag) ?? false;
}

function isCritical({ status }: { readonly status: string }): boolean {
  return status === "critical";
}
