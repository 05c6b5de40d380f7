// An agent reports its own faults in gossip tags, which reach the servers when its calls do not.
// A healthy agent has none of these tags.

import { type GossipService, getFreeTagBytes } from "../../cluster/gossip/index.ts";
import { getServerCertificateName, type RpcTransport } from "../../cluster/rpc/index.ts";
import {
  type Clock,
  findCertificateFault,
  getCertificateValidity,
  getDelayUntilNextPeriodMs,
  type Platform,
  RecurringTask,
  sleepUnlessAborted,
  splitCertificates,
  waitAtMost,
} from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { BadRequestError, getErrorMessage } from "../../lib/util/errors.ts";
import {
  CALL_FAILURE_TAG,
  CERTIFICATE_EXPIRY_TAG,
  CERTIFICATE_FAULT_TAG,
  CERTIFICATE_KIND_TAG,
  KEY_STEP_TAG,
  OVERDUE_JOBS_TAG,
} from "../../model/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import type { PeerAdmission } from "./access/peer-admission.ts";
import type { AgentTlsManager } from "./agent-security.ts";
import type { FaultTagLimiter } from "./membership/fault-tag-limiter.ts";
import type { ServerList } from "./server-list.ts";

/** The pause before each probe, and its timeout. */
const PROBE_INTERVAL_MS = 4_000;
/** Outlasts the restart of a single server, or gossip's detection of its failure. */
const FAILED_PROBES_BEFORE_REPORT = 3;
/** All tags of an agent share 512 bytes. */
const MAX_TAG_LENGTH = 160;
const CERTIFICATE_CHECK_INTERVAL_MS = 10_000;
/** The same as for the certificates of routes. */
const CERTIFICATE_WARNING_MS = 14 * 86_400_000;

type Validity = ReturnType<typeof getCertificateValidity>;
type TagOwner = Pick<GossipService, "stopped" | "localMember" | "setTags">;

interface CallFailureReporterOptions {
  readonly lan: TagOwner;
  readonly limiter: FaultTagLimiter;
  readonly rpc: RpcTransport;
  readonly servers: ServerList;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Reports that no server accepts a client's calls. It probes only after a real call has failed. */
export class CallFailureReporter {
  readonly #options: CallFailureReporterOptions;
  #isProbing = false;

  constructor(options: CallFailureReporterOptions) {
    this.#options = options;
  }

  recordFailure(): void {
    const { signal } = this.#options;
    if (this.#isProbing || signal.aborted) return;
    this.#isProbing = true;
    runInBackground(this.#probeUntilAccepted(signal), crashOnBug);
  }

  async #probeUntilAccepted(signal: AbortSignal): Promise<void> {
    const { lan, limiter, clock, servers } = this.#options;
    let isReported = false;
    for (let probes = 1; ; probes++) {
      await sleepUnlessAborted(clock, PROBE_INTERVAL_MS, signal);
      if (signal.aborted) return;
      // One probe is enough in the usual case, in which the agent has already failed over.
      const targets = probes === 1 ? servers.all.slice(0, 1) : servers.all;
      const errors = await Promise.all(targets.map(({ address }) => this.#probe(address)));
      if (errors.length === 0 || errors.includes(undefined)) break;
      if (isReported || probes < FAILED_PROBES_BEFORE_REPORT) continue;
      isReported = limiter.shouldReport(CALL_FAILURE_TAG, true);
      if (isReported) setTag(lan, CALL_FAILURE_TAG, errors[0]);
    }
    limiter.reset(CALL_FAILURE_TAG);
    setTag(lan, CALL_FAILURE_TAG, undefined);
    this.#isProbing = false;
  }

  /** Makes a call that needs neither a token nor a leader, and returns its error. */
  async #probe(address: string): Promise<string | undefined> {
    const { rpc, clock } = this.#options;
    try {
      const call = rpc.call({ address }, "Status.Leader", { datacenter: "" });
      const leader = await waitAtMost(clock, PROBE_INTERVAL_MS, call);
      return leader === undefined ? `The server at ${address} does not respond` : undefined;
    } catch (error) {
      crashOnBug(error);
      return getErrorMessage(error);
    }
  }
}

/**
 * Reports the first of the agent's certificates to expire soon. One that is known to be renewed may
 * be short-lived, so it must also be in the last quarter of its lifetime. A server has no
 * `limiter`.
 */
export function reportCertificateExpiry(
  lan: TagOwner,
  security: Pick<
    AgentTlsManager,
    "certificate" | "identity" | "httpsCertificate" | "configuredCas"
  >,
  { clock, jobs, autoReload }: Pick<Platform, "clock" | "jobs"> & { readonly autoReload: boolean },
  limiter?: FaultTagLimiter,
): Disposable {
  const known = new Map<string, { pem: string; wasReplaced: boolean } & Validity>();
  const findDue = (kind: "agent" | "https" | "ca", pem: string | undefined) => {
    if (!pem) return [];
    let entry = known.get(kind);
    if (entry?.pem !== pem) {
      const validity = kind === "ca" ? getLatestValidity(pem) : getCertificateValidity(pem);
      entry = { pem, wasReplaced: entry !== undefined, ...validity };
      known.set(kind, entry);
    }
    const { expiresAt, lifetimeMs, wasReplaced } = entry;
    const leftMs = expiresAt - clock.wall();
    const isIssued = kind === "agent" && security.identity !== undefined;
    const isRenewed = isIssued || autoReload || wasReplaced;
    const isDue = leftMs < CERTIFICATE_WARNING_MS && (!isRenewed || leftMs < lifetimeMs / 4);
    return isDue ? [{ kind, expiresAt }] : [];
  };
  const check = async (): Promise<void> => {
    const [first] = [
      ...findDue("agent", security.certificate),
      ...findDue("https", security.httpsCertificate),
      ...findDue("ca", security.configuredCas.join("\n")),
    ].sort((a, b) => a.expiresAt - b.expiresAt);
    const isReported = limiter?.shouldReport(CERTIFICATE_EXPIRY_TAG, first !== undefined) ?? true;
    if (first !== undefined && !isReported) return;
    setTag(lan, CERTIFICATE_KIND_TAG, first?.kind === "agent" ? undefined : first?.kind);
    setTag(lan, CERTIFICATE_EXPIRY_TAG, first && `${first.expiresAt / 1_000}`);
  };
  const pauseMs = (): number =>
    getDelayUntilNextPeriodMs(clock.now(), CERTIFICATE_CHECK_INTERVAL_MS);
  const job = jobs.add({ name: "certificate expiry check" });
  const task = new RecurringTask({ clock, job, run: check, pauseMs, failed: crashOnBug });
  // The cluster gets time to renew a certificate that ran out while the agent was stopped.
  task.next(security.identity === undefined ? 0 : CERTIFICATE_CHECK_INTERVAL_MS);
  return task;
}

/**
 * Reports a server's certificate that the server's own settings would refuse. Open connections
 * survive a reload, so the fault would otherwise show only at the next election.
 */
export function reportCertificateFault(
  lan: TagOwner,
  security: Pick<AgentTlsManager, "certificate" | "configuredCas" | "current">,
  { clock, jobs, datacenter }: Pick<Platform, "clock" | "jobs"> & { readonly datacenter: string },
): Disposable {
  let checked: typeof security.current | undefined;
  const check = async (): Promise<void> => {
    const { current, certificate = "" } = security;
    if (current === checked) return;
    checked = current;
    const cas = current.verifyOutgoing ? security.configuredCas.join("\n") : "";
    const name = current.verifyServerHostname
      ? getServerCertificateName(current, datacenter)
      : undefined;
    const fault = cas === "" ? undefined : findCertificateFault(certificate, cas, name);
    setTag(lan, CERTIFICATE_FAULT_TAG, fault);
  };
  const pauseMs = (): number =>
    getDelayUntilNextPeriodMs(clock.now(), CERTIFICATE_CHECK_INTERVAL_MS);
  const job = jobs.add({ name: "server certificate check" });
  const task = new RecurringTask({ clock, job, run: check, pauseMs, failed: crashOnBug });
  task.next(pauseMs());
  return task;
}

/** Reports a gossip key that leaves the ACLs open. A reload or a new certificate can change that. */
export function reportUnenforcedKey(
  lan: TagOwner,
  admission: Pick<PeerAdmission, "leavesAclsOpen">,
  gossip: RuntimeConfig["gossip"],
  { clock, jobs }: Pick<Platform, "clock" | "jobs">,
): Disposable {
  if (gossip.verifyIncoming && gossip.verifyOutgoing) return { [Symbol.dispose]: () => {} };
  const step = gossip.verifyOutgoing ? "2" : "1";
  const check = (): void => setTag(lan, KEY_STEP_TAG, admission.leavesAclsOpen ? step : undefined);
  const pauseMs = (): number =>
    getDelayUntilNextPeriodMs(clock.now(), CERTIFICATE_CHECK_INTERVAL_MS);
  const job = jobs.add({ name: "gossip key check" });
  const task = new RecurringTask({ clock, job, run: check, pauseMs, failed: crashOnBug });
  task.next(0);
  return task;
}

/** Returns the validity that ends last, because a bundle may still have a CA that was replaced. */
function getLatestValidity(bundle: string): Validity {
  const all = splitCertificates(bundle);
  const [latest] = all.map(getCertificateValidity).sort((a, b) => b.expiresAt - a.expiresAt);
  return latest ?? { expiresAt: Number.POSITIVE_INFINITY, lifetimeMs: 0 };
}

/** Sets or deletes a tag, and shortens its value until it fits. */
export function setTag(lan: TagOwner, name: string, value: string | undefined): void {
  if (lan.stopped || lan.localMember().tags.get(name) === value) return;
  const tags = new Map(lan.localMember().tags);
  if (value === undefined) tags.delete(name);
  else tags.set(name, value.slice(0, MAX_TAG_LENGTH));
  // Make room by dropping the jobs tag. The next job report is shortened to fit.
  if (getFreeTagBytes(tags) < 0) tags.delete(OVERDUE_JOBS_TAG);
  try {
    lan.setTags(tags);
  } catch (error) {
    if (!(error instanceof BadRequestError) || !value) throw error;
    setTag(lan, name, value.slice(0, value.length / 2));
  }
}
