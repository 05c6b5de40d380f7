import {
  formatWanNodeName,
  KVORUM_ROLE_TAG,
  type PoolMember,
  parseServerTags,
} from "../../../cluster/gossip/index.ts";
import { type Clock, formatAddress } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { asNodeId } from "../../../lib/util/ids.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import {
  CALL_FAILURE_TAG,
  CERTIFICATE_EXPIRY_TAG,
  CERTIFICATE_FAULT_TAG,
  CERTIFICATE_KIND_TAG,
  decodeJobsTag,
  EXTERNAL_ACCESSOR_TAG,
  EXTERNAL_CHECKER_TAG,
  type JobReport,
  type JournalPayload,
  KEY_STEP_TAG,
  OVERDUE_JOBS_TAG,
  parseServingFault,
  RELOAD_FAILURE_TAG,
  SERVING_FAULT_TAG,
} from "../../../model/index.ts";
import type { LanPoolMember, MemberSource, SuspectedMember } from "../../../server/index.ts";
import { broadcastSyncRequest } from "../announcements.ts";
import type { GossipPools } from "../options.ts";

/**
 * Provides a server with the LAN pool's members. Includes only members whose tags identify them
 * as agents of this datacenter.
 */
export class GossipMemberSource implements MemberSource {
  readonly #pools: GossipPools;
  readonly #datacenter: string;
  readonly #clock: Pick<Clock, "now">;
  /** Converts the pool's list. Members and lists that have not changed keep their identity. */
  readonly #toAgents: (members: readonly PoolMember[]) => readonly LanPoolMember[];

  constructor(pools: GossipPools, datacenter: string, clock: Pick<Clock, "now">, hasRelay = false) {
    this.#pools = pools;
    this.#datacenter = datacenter;
    this.#clock = clock;
    const convert = memoizeByObject((member: PoolMember) => ({
      agent: toLanPoolMember(member, datacenter, hasRelay),
    }));
    this.#toAgents = memoizeByObject((members) =>
      members.map((member) => convert(member).agent).filter((agent) => agent !== undefined),
    );
  }

  members(): readonly LanPoolMember[] {
    return this.#toAgents(this.#pools.lan.members());
  }

  onChange(listener: () => void): Disposable {
    return this.#pools.lan.onMember(() => listener());
  }

  suspicions(): readonly SuspectedMember[] {
    const now = this.#clock.now();
    return this.#pools.lan.accusations().map(({ name, sinceMs, accusers }) => ({
      name,
      forMs: now - sinceMs,
      accusers: accusers.length,
    }));
  }

  onSuspicion(listener: () => void): Disposable {
    return this.#pools.lan.onSuspicion(() => listener());
  }

  onEvent(listener: (event: JournalPayload) => void): Disposable {
    const { lan } = this.#pools;
    const members = lan.onMember(({ change, member }) => {
      if (change !== "update")
        listener({
          kind: "member",
          node: member.name,
          change: change === "reap" ? "forgotten" : change,
        });
    });
    const suspicions = lan.onSuspicion(({ name, accusers }) =>
      listener({ kind: "suspicion", node: name, accusers }),
    );
    return {
      [Symbol.dispose]: () => {
        members[Symbol.dispose]();
        suspicions[Symbol.dispose]();
      },
    };
  }

  hasDeparted(name: string): boolean {
    return this.#pools.lan.hasDeparted(name);
  }

  getContactError(name: string): Error | undefined {
    return this.#pools.lan.getContactError?.(name);
  }

  probe(name: string): Promise<boolean> {
    return this.#pools.lan.probe(name);
  }

  exchangeWith(name: string): Promise<boolean> {
    return this.#pools.lan.exchangeWith(name);
  }

  hasLeft(): boolean {
    return this.#pools.lan.stopped;
  }

  requestSync(names: readonly string[]): void {
    broadcastSyncRequest(this.#pools.lan, names);
  }

  async forceLeave(name: string): Promise<void> {
    const { lan, wan } = this.#pools;
    await Promise.all([
      awaitForceLeave(lan.forceLeave(name)),
      awaitForceLeave(wan?.forceLeave(formatWanNodeName(name, this.#datacenter))),
    ]);
  }
}

/**
 * Converts a LAN pool member to an agent, or returns `undefined` if it is not an agent of the
 * datacenter. An agent with a relay treats Consul's servers as clients.
 */
export function toLanPoolMember(
  member: PoolMember,
  datacenter: string,
  hasRelay = false,
): LanPoolMember | undefined {
  const { name, tags, status, goneSinceMs, ip, port } = member;
  if (status === "none" || tags.get("dc") !== datacenter) return undefined;
  const advertised = parseServerTags(member);
  if (advertised === undefined && tags.get("role") !== "node") return undefined;
  const server = hasRelay && !tags.has(KVORUM_ROLE_TAG) ? undefined : advertised;
  const kind = tags.get(CERTIFICATE_KIND_TAG);
  const fault = tags.get(CERTIFICATE_FAULT_TAG);
  const servingFault = parseServingFault(tags.get(SERVING_FAULT_TAG) ?? "");
  const jobReport = readJobReport(tags);
  const keyStep = Number(tags.get(KEY_STEP_TAG));
  const expiry = tags.get(CERTIFICATE_EXPIRY_TAG) ?? "";
  return {
    id: asNodeId(tags.get("id") ?? ""),
    name,
    address: formatAddress(ip, server?.port ?? port),
    server: server !== undefined,
    status,
    failedAtMs: status === "failed" ? (goneSinceMs ?? 0) : 0,
    version: server?.build ?? "",
    expect: server?.expect ?? 0,
    bootstrap: server?.bootstrap ?? false,
    ...(server !== advertised && { isConsulServer: true }),
    ...(servingFault && { servingFault }),
    ...(tags.has(RELOAD_FAILURE_TAG) && { hasReloadFailed: true }),
    ...(tags.has(CALL_FAILURE_TAG) && { callFailure: tags.get(CALL_FAILURE_TAG) }),
    ...(/^\d{1,12}$/.test(expiry) && { certificateExpiresAt: Number(expiry) * 1_000 }),
    ...((kind === "https" || kind === "ca") && { certificateKind: kind }),
    ...((fault === "issuer" || fault === "name") && { certificateFault: fault }),
    ...((keyStep === 1 || keyStep === 2) && { keyStep }),
    ...(jobReport && { jobReport }),
    ...(tags.has(EXTERNAL_CHECKER_TAG) && { runsExternalChecks: true }),
    ...(tags.has(EXTERNAL_ACCESSOR_TAG) && { checkAccessorId: tags.get(EXTERNAL_ACCESSOR_TAG) }),
  };
}

function readJobReport(tags: PoolMember["tags"]): JobReport | undefined {
  const tag = tags.get(OVERDUE_JOBS_TAG);
  return tag === undefined ? undefined : decodeJobsTag(tag);
}

/**
 * Waits for a force-leave operation to finish. Resolves to false if the pool or the member does not
 * exist.
 */
export async function awaitForceLeave(leaving: Promise<void> | undefined): Promise<boolean> {
  if (leaving === undefined) return false;
  try {
    await leaving;
    return true;
  } catch (error) {
    if (!(error instanceof KvorumError) || error.code !== "not-found") throw error;
    return false;
  }
}
