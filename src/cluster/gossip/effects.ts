import type { Job, LogOptions } from "../../lib/platform/index.ts";
import { assertNever } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { NetworkCoordinateCache } from "./coordinates.ts";
import {
  type GossipEffect,
  type ProbeTarget,
  type RelayMessage,
  type SerfEffect,
  type SerfMessage,
  sortEventsByTime,
} from "./core/index.ts";
import type { GossipPoolDeps } from "./deps.ts";
import type { GossipDriver, GossipDriverHooks } from "./driver.ts";
import { EventFeed } from "./feed.ts";
import { handleInternalQuery, INTERNAL_QUERY_PREFIX } from "./internal-queries.ts";
import { formatGossipAddress } from "./ip.ts";
import type { PushPullManager } from "./join.ts";
import { toMergeCandidate, toPoolMember } from "./members.ts";
import type { QueryManager } from "./queries.ts";
import type { GossipUserEvent, MemberEvent, SuspectedMemberInfo } from "./types.ts";
import { WireError } from "./wire/error.ts";
import { encodeMessage } from "./wire/memberlist.ts";
import { decodeSerfMessage, encodeSerfMessage } from "./wire/serf.ts";

/** First memberlist protocol version that supports relayed messages. */
const RELAY_VERSION = 5;
const NO_BYTES = new Uint8Array();

/** The components of the gossip pool that the effect handlers use. */
export interface GossipPoolComponents {
  readonly engine: GossipDriver;
  readonly queries: QueryManager;
  readonly pushPulls: PushPullManager;
}

/**
 * Performs the effects of the gossip and Serf cores: network I/O, logging, metrics and listener
 * notifications.
 */
export class GossipEffectExecutor implements GossipDriverHooks {
  readonly members: EventFeed<MemberEvent>;
  readonly events: EventFeed<GossipUserEvent>;
  readonly suspicions: EventFeed<Omit<SuspectedMemberInfo, "sinceMs">>;
  /** Callbacks to invoke when each stage of a graceful leave completes. */
  readonly waiting = new Map<"left" | "leave-told", () => void>();
  /** Callbacks for the results of requested probes. */
  readonly probes = new Map<ProbeTarget, (isReachable: boolean) => void>();
  readonly #deps: GossipPoolDeps;
  readonly #coordinates: NetworkCoordinateCache;
  readonly #getInternals: () => GossipPoolComponents;
  /**
   * Tracks UDP probes. A direct ack from any member counts as a success, so the job fails only on
   * the node whose UDP traffic is blocked.
   */
  readonly #udpJob: Job;
  #oldMessages = 0;
  /** Why each member last failed to answer over TCP. Has only names from the member list. */
  readonly contactErrors = new Map<string, Error>();

  constructor(
    deps: GossipPoolDeps,
    coordinates: NetworkCoordinateCache,
    getInternals: () => GossipPoolComponents,
  ) {
    this.#deps = deps;
    this.#coordinates = coordinates;
    this.#getInternals = getInternals;
    this.#udpJob = deps.platform.jobs.add({ name: "gossip probes", isPassive: true });
    const lost = (): void => deps.metrics.lostItems.add(1);
    this.members = new EventFeed(lost);
    this.events = new EventFeed(lost);
    this.suspicions = new EventFeed(lost);
  }

  close(): void {
    this.#udpJob[Symbol.dispose]();
    for (const feed of [this.members, this.events, this.suspicions]) feed.close();
    for (const wake of this.waiting.values()) wake();
    // A probe that was interrupted is no evidence of a failure.
    for (const resolve of this.probes.values()) resolve(true);
  }

  stalled(ms: number): void {
    this.#deps.metrics.stalls.add(1);
    // A stall cannot affect a pool without other members, as while a single agent starts.
    if (this.#getInternals().engine.gossip.size < 2) return;
    this.#deps.rateLog.warn(
      "stall",
      "Event loop was blocked; not counting it against other members",
      { ms: Math.round(ms) },
      { isEvidence: false },
    );
  }

  ticked(ms: number): void {
    const { metrics } = this.#deps;
    const { gossip, serf } = this.#getInternals().engine;
    const { queued } = serf;
    metrics.gossip.observe(ms);
    metrics.oldMessages.add(gossip.oldMessages - this.#oldMessages);
    this.#oldMessages = gossip.oldMessages;
    metrics.health.set(gossip.healthScore);
    metrics.intentQueue.observe(queued.intents);
    metrics.queryQueue.observe(queued.queries);
    metrics.eventQueue.observe(queued.events);
  }

  gossip(effect: GossipEffect): void {
    const { transport, metrics, rateLog } = this.#deps;
    switch (effect.kind) {
      case "send":
        return transport.send(effect.to, effect.messages, effect.crc);
      case "stream-ping":
        return this.#streamPing(effect);
      case "push-pull":
        return this.#background(
          this.#getInternals().pushPulls.exchange(effect.to, { join: false, ignoreOld: false }),
          "Push/pull failed",
          effect.name,
          { isEvidence: true },
        );
      case "member":
        return (effect.change === "leave" ? metrics.dead : metrics.alive).add(1);
      case "conflict":
        return this.#conflict(effect);
      case "refused":
      case "merge-refused":
        metrics.refused.add(1);
        if (effect.kind === "refused")
          rateLog.warn("refused", "Rejected a node", { name: effect.name, reason: effect.reason });
        return;
      case "user":
        return this.user(effect.payloads);
      case "round-trip":
        this.#udpJob.recordSuccess();
        this.contactErrors.delete(effect.name);
        metrics.probe.observe(effect.rttMs);
        return this.#coordinates.observeAck(effect.name, effect.rttMs, effect.payload);
      case "probed":
        return this.probes.get(effect.target)?.(effect.isReachable);
      case "left":
        return this.waiting.get("left")?.();
      case "note":
        return this.#note(effect.note, effect.name);
    }
  }

  serf(effect: SerfEffect): void {
    const { transport } = this.#deps;
    switch (effect.kind) {
      case "member":
        return this.#memberChanged({ change: effect.change, member: toPoolMember(effect.member) });
      case "event":
        this.#deps.metrics.event(effect.event.name);
        return this.events.push({ ...effect.event, payload: effect.event.payload ?? NO_BYTES });
      case "asked":
        return this.#handleQuery(effect);
      case "send":
        return transport.send(effect.to, [effect.message], false);
      case "relay":
        return this.#relay(effect);
      case "answered":
        return this.#getInternals().queries.handleResponse(effect);
      case "asking-done":
        return this.#getInternals().queries.done(effect.id);
      case "reconnect":
        return this.#background(
          this.#recordContact(
            effect.member.name,
            this.#getInternals().pushPulls.exchange(effect.member, {
              join: true,
              ignoreOld: false,
            }),
          ),
          "Failed to reconnect to a failed member",
          effect.member.name,
        );
      case "forget":
        return this.#coordinates.forget(effect.name);
      case "leave-told":
        return this.waiting.get("leave-told")?.();
    }
  }

  #memberChanged(event: MemberEvent): void {
    const { log, metrics, file } = this.#deps;
    const { change, member } = event;
    const address = `${member.ip.includes(":") ? `[${member.ip}]` : member.ip}:${member.port}`;
    metrics.member(change);
    log.info(
      `Member ${{ join: "joined", leave: "left", failed: "failed", update: "changed its tags or status", reap: "is forgotten" }[change]}`,
      {
        name: member.name,
        address,
      },
      { isEvidence: change === "failed" || change === "leave", subject: member.name },
    );
    if (change === "join" || change === "reap") this.contactErrors.delete(member.name);
    switch (change) {
      case "join":
      case "update":
        file?.alive(member.name, address);
        break;
      case "failed":
        file?.failed(member.name, address);
        break;
      case "leave":
      case "reap":
        file?.remove(member.name);
        break;
      default:
        assertNever(change);
    }
    this.members.push(event);
  }

  #note(note: (GossipEffect & { kind: "note" })["note"], name: string): void {
    const { metrics, rateLog } = this.#deps;
    switch (note) {
      case "suspected":
        return this.#suspected(
          name,
          this.#getInternals().engine.gossip.member(name)?.accusers ?? [],
        );
      case "refuted":
        metrics.refuted.add(1);
        return rateLog.warn("refuted", "Refuted a suspicion about this node", {
          incarnation: this.#getInternals().engine.gossip.incarnation,
        });
      case "probe-failed":
        return metrics.probeFailed.add(1);
      case "only-stream-works":
        metrics.onlyStream.add(1);
        this.#udpJob.recordFailure(describeUdpFailure(this.#deps.address));
        return rateLog.warn(
          "only-stream",
          "A member answers on TCP but not on UDP: is UDP blocked?",
          { name },
        );
      case "held-back":
        return metrics.heldBack.add(1);
      case "confirmed":
      case "degraded":
        return;
    }
  }

  #suspected(name: string, accusers: readonly string[]): void {
    const { log, metrics } = this.#deps;
    metrics.suspect.add(1);
    log.info(
      "Suspecting a member",
      { name, by: accusers.join(" ") },
      { isEvidence: true, subject: name },
    );
    this.suspicions.push({ name, accusers });
  }

  /** Handles Serf messages that arrived together. */
  user(payloads: readonly Uint8Array[]): void {
    const messages = payloads.flatMap((payload) => this.#tryDecode(payload) ?? []);
    for (const message of sortEventsByTime(messages))
      this.#getInternals().engine.serfStep({ kind: "message", message });
  }

  #tryDecode(payload: Uint8Array): SerfMessage | undefined {
    const { metrics, rateLog } = this.#deps;
    metrics.messagesReceived.observe(payload.length);
    try {
      return decodeSerfMessage(payload);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      metrics.badMessages.add(1);
      rateLog.warn("serf", "Failed to decode a Serf message", { error: error.message });
      return undefined;
    }
  }

  #handleQuery({ query, deadlineMs }: SerfEffect & { kind: "asked" }): void {
    const { metrics, keyring, log } = this.#deps;
    metrics.queries.add(1);
    if (!query.name.startsWith(INTERNAL_QUERY_PREFIX)) return;
    const deps = {
      name: this.#deps.settings.name,
      keyring,
      member: (name: string) => this.#getInternals().engine.serf.member(name),
      log: (message: string, fields: object) => log.info(message, { ...fields }),
    };
    const responding = handleInternalQuery(query, deps).then((payload) => {
      if (payload !== undefined) this.#getInternals().queries.respond(query, deadlineMs, payload);
    });
    this.#background(responding, "Failed to respond to a query", query.name);
  }

  #relay({ to, toName, message, factor }: SerfEffect & { kind: "relay" }): void {
    const { gossip } = this.#getInternals().engine;
    if (gossip.size < factor + 1) return;
    const relay: RelayMessage = {
      kind: "relay",
      ip: to.ip,
      port: to.port,
      zone: "",
      name: toName,
      inner: encodeSerfMessage(message),
    };
    const bytes = encodeMessage({ kind: "user", payload: encodeSerfMessage(relay) });
    for (const member of gossip.randomAlive(
      factor,
      ({ versions }) => (versions?.[1] ?? 0) >= RELAY_VERSION,
    ))
      this.#deps.transport.send(member, [bytes], true);
  }

  #streamPing({ to, ping, deadlineMs }: GossipEffect & { kind: "stream-ping" }): void {
    const leftMs = Math.max(1, deadlineMs - this.#deps.platform.clock.now());
    const request = this.#deps.transport.request(to, ping, leftMs).then((response) => {
      if (response.kind === "ack" && response.seqNo === ping.seqNo)
        this.#getInternals().engine.step({ kind: "stream-ack", seqNo: ping.seqNo });
    });
    this.#background(this.#recordContact(ping.node, request), "TCP ping failed", ping.node);
  }

  #conflict({ existing, other }: GossipEffect & { kind: "conflict" }): void {
    const { rateLog, metrics, platform, settings } = this.#deps;
    const own = existing.name === settings.name;
    const conflict = {
      name: existing.name,
      holder: formatGossipAddress(existing),
      claimant: formatGossipAddress({ ip: other.addr ?? NO_BYTES, port: other.port }),
      own,
    };
    metrics.conflicts.add(1);
    settings.guard?.onNameTaken?.(toMergeCandidate(other, this.#deps.address));
    const seconds = Math.round((platform.clock.now() - existing.sinceMs) / 1000);
    const removal = `kvorum force-leave ${existing.name}`;
    const remedy = `give the claimant another node_name or, if the holder is gone: ${removal}`;
    rateLog.warn(
      "conflict",
      `The name "${existing.name}" is taken`,
      {
        ...conflict,
        state: existing.state,
        forSeconds: seconds,
        remedy,
      },
      { isEvidence: true, subject: conflict.claimant, minRepeats: 2 },
    );
  }

  #recordContact(name: string, attempt: Promise<unknown>): Promise<unknown> {
    attempt.catch((error: unknown) => {
      if (error instanceof KvorumError && this.#getInternals().engine.serf.member(name))
        this.contactErrors.set(name, error);
    });
    return attempt;
  }

  /**
   * Runs a best-effort task and logs failures at debug level. A failure is harmless, because this
   * node retries later or another member does the same work.
   */
  #background(task: Promise<unknown>, message: string, name: string, options?: LogOptions): void {
    task.catch((error: unknown) => {
      if (!(error instanceof KvorumError)) throw error;
      if (!this.#deps.scope.closed)
        this.#deps.log.debug(message, { name, error: error.message }, options);
    });
  }
}

/** Names both causes, because a blocked port and a wrong address have the same symptom. */
function describeUdpFailure(address: GossipPoolDeps["address"]): string {
  return (
    `members answer only over TCP. Allow UDP on port ${address.port}, and check that they can ` +
    `reach this agent's advertise_addr, ${formatGossipAddress(address)}`
  );
}
