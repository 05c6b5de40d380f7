import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { type Explanation, explain, type RowInput } from "../../../model/index.ts";
import {
  type AcmeSettings,
  type CertificateRow,
  readCertificateProblem,
  type WorkloadChange,
  withCertificateProblem,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { omitStoreMetadata } from "../plan/index.ts";
import { RateLimitBudget } from "./budget.ts";
import {
  DOMAIN_LIMITS,
  DOMAIN_WINDOW_MS,
  MAX_CHANGES_PER_WRITE,
  MAX_CONCURRENT_ATTEMPTS,
  MAX_IMMEDIATE_RESTARTS,
  NEW_HOST_ORDER_LIMITS,
  ORDER_WINDOW_MS,
  RENEWAL_ORDER_LIMITS,
  SHORTENED_RETRY_DELAY_MS,
} from "./limits.ts";
import { explainUnsupportedName, getRegisteredDomain, isInScope } from "./names.ts";

export type HostState = RowInput<CertificateRow>;

export interface Candidate {
  readonly state: HostState;
  readonly tenant: string;
}

/** A failure to reach the CA or to find the account, for which all hosts wait. */
export interface Outage {
  readonly text: string;
  readonly retryAt: number;
}

export interface CertificatePlan {
  readonly changes: readonly WorkloadChange[];
  /** The host for which to make the next attempt. */
  readonly next: Candidate | undefined;
  /** The time at which the plan changes even if its inputs do not. */
  readonly dueAt: number;
}

/** Decides which host gets the next attempt, and which rows change. An instance plans once. */
export class CertificatePlanner {
  readonly #settings: AcmeSettings;
  readonly #now: number;
  readonly #outage: Outage | undefined;
  readonly #orders: RateLimitBudget;
  readonly #domains = new Map<string, RateLimitBudget>();
  readonly #changes: WorkloadChange[] = [];
  #next: Candidate | undefined;
  #dueAt = Number.POSITIVE_INFINITY;

  constructor(settings: AcmeSettings, now: number, outage: Outage | undefined) {
    this.#settings = settings;
    this.#now = now;
    this.#outage = outage;
    this.#orders = new RateLimitBudget(now, ORDER_WINDOW_MS);
  }

  /**
   * `hosts` maps each host that needs a certificate to its tenant. The rows of the `running` hosts
   * belong to their attempts. Yields after each row.
   */
  *plan(
    rows: WorkloadStateView["certificates"],
    hosts: ReadonlyMap<string, string>,
    running: ReadonlySet<string>,
  ): Generator<void, CertificatePlan> {
    for (const [host, row] of rows.entries()) {
      for (const attempt of row.attempts) this.#orders.add(attempt);
      const issue = row.firstIssue ?? (running.has(host) ? row.attempts.at(-1) : undefined);
      if (issue !== undefined) this.#getDomainBudget(host).add(issue);
      if (!hosts.has(host) && !running.has(host))
        this.#update(row, this.#planUnused(omitStoreMetadata(row)));
      yield;
    }
    for (const [host, tenant] of hosts) {
      if (running.has(host)) continue;
      const row = rows.get(host);
      const state = row && omitStoreMetadata(row);
      if (this.#settings.email !== "" && isInScope(host, this.#settings))
        this.#update(row, this.#planWanted(this.#adopt(host, state), tenant));
      else if (state !== undefined) this.#update(row, this.#planUnmanaged(state));
      yield;
    }
    const next = running.size < MAX_CONCURRENT_ATTEMPTS ? this.#next : undefined;
    return { changes: this.#changes, next, dueAt: this.#dueAt };
  }

  /** Returns a host's state for the configured CA. Another CA's certificate is due at once. */
  #adopt(id: string, state: HostState | undefined): HostState {
    const { directory } = this.#settings;
    if (state?.directory === directory)
      return readCertificateProblem(state)?.Code === "acme-not-renewed"
        ? withCertificateProblem(state, undefined)
        : state;
    return {
      id,
      directory,
      ...(state?.issued && { issued: { ...state.issued, renewAt: 0 } }),
      isAttempting: false,
      failures: 0,
      retryAt: 0,
      isRefused: false,
      problem: "",
      attempts: state?.attempts ?? [],
    };
  }

  #planWanted(stored: HostState, tenant: string): HostState {
    const unsupported = explainUnsupportedName(stored.id, this.#settings.isLetsEncrypt);
    if (unsupported !== undefined) return withCertificateProblem(stored, unsupported);
    const state: HostState = { ...stored, isManaged: true };
    if (state.isRefused) return state;
    if (!isResumable(state)) {
      // An attempt that a leader change interrupted before it placed an order is not a failure.
      const mayRestart = state.isAttempting && state.failures <= MAX_IMMEDIATE_RESTARTS;
      const retryAt = mayRestart ? 0 : state.retryAt;
      if (!this.#hasPassed(Math.max(retryAt, state.issued?.renewAt ?? 0))) return state;
      const wait = this.#explainWait(state, tenant);
      // The message stays until the host's turn, so that a free slot does not rewrite every row.
      if (wait !== undefined)
        return hasOwnProblem(state) ? state : withCertificateProblem(state, wait);
    }
    if (this.#outage !== undefined && !this.#hasPassed(this.#outage.retryAt)) {
      const { text } = this.#outage;
      const waiting = { ...state, retryAt: Math.max(state.retryAt, this.#outage.retryAt) };
      return withCertificateProblem(waiting, explain("acme-failed", { name: state.id, text }));
    }
    const candidate = { state, tenant };
    if (this.#next === undefined || this.#compare(candidate, this.#next) < 0)
      this.#next = candidate;
    return state;
  }

  /** Keeps a certificate that the leader cannot renew until it expires. */
  #planUnmanaged(state: HostState): HostState | undefined {
    const { issued, ...rest } = state;
    if (issued === undefined || this.#hasPassed(issued.expiresAt)) return this.#planUnused(rest);
    return withCertificateProblem(state, explain("acme-not-renewed", { name: state.id }));
  }

  /**
   * Keeps a row while its certificate is valid or it counts toward a limit. Removing and creating
   * a route therefore neither orders a duplicate nor resets a limit.
   */
  #planUnused({ isManaged: _isManaged, ...state }: HostState): HostState | undefined {
    const lastAttemptAt = state.attempts.at(-1)?.at ?? 0;
    const keepUntil = Math.max(
      state.issued?.expiresAt ?? 0,
      lastAttemptAt + ORDER_WINDOW_MS,
      (state.firstIssue?.at ?? 0) + DOMAIN_WINDOW_MS,
    );
    if (this.#hasPassed(keepUntil)) return undefined;
    const retryAt = Math.min(state.retryAt, lastAttemptAt + SHORTENED_RETRY_DELAY_MS);
    return withCertificateProblem({ ...state, retryAt, isRefused: false }, undefined);
  }

  /** Returns why a rate limit delays a host's attempt, or `undefined` if none does. */
  #explainWait(state: HostState, tenant: string): Explanation | undefined {
    const limits = isRenewal(state) ? RENEWAL_ORDER_LIMITS : NEW_HOST_ORDER_LIMITS;
    const orderer = this.#orders.findExhausted(tenant, limits);
    if (orderer !== undefined) {
      this.#wakeAt(this.#orders.nextReleaseAt);
      return explain("acme-order-limit", { name: state.id, what: orderer });
    }
    if (isRenewal(state) || !this.#settings.isLetsEncrypt) return undefined;
    const budget = this.#getDomainBudget(state.id);
    const holder = budget.findExhausted(tenant, DOMAIN_LIMITS);
    if (holder === undefined) return undefined;
    this.#wakeAt(budget.nextReleaseAt);
    const domain = getRegisteredDomain(state.id);
    return explain("acme-domain-limit", { name: state.id, what: holder, domain });
  }

  /** Orders interrupted attempts first, then renewals, then tenants with few recent attempts. */
  #compare(a: Candidate, b: Candidate): number {
    return (
      Number(isResumable(b.state)) - Number(isResumable(a.state)) ||
      Number(isRenewal(b.state)) - Number(isRenewal(a.state)) ||
      this.#orders.count(a.tenant) - this.#orders.count(b.tenant) ||
      a.state.failures - b.state.failures
    );
  }

  #getDomainBudget(host: string): RateLimitBudget {
    const domain = getRegisteredDomain(host);
    const budget = this.#domains.get(domain) ?? new RateLimitBudget(this.#now, DOMAIN_WINDOW_MS);
    this.#domains.set(domain, budget);
    return budget;
  }

  /** Reports whether a time has come. If not, the plan is due at that time. */
  #hasPassed(time: number): boolean {
    if (time > this.#now) this.#wakeAt(time);
    return time <= this.#now;
  }

  #wakeAt(time: number): void {
    this.#dueAt = Math.min(this.#dueAt, time);
  }

  #update(row: CertificateRow | undefined, put: HostState | undefined): void {
    if (
      this.#changes.length >= MAX_CHANGES_PER_WRITE ||
      deepEqual(row && omitStoreMetadata(row), put)
    )
      return;
    const change = { table: "certificates", seen: row?.modifyIndex ?? 0 } as const;
    if (put !== undefined) this.#changes.push({ ...change, put });
    else if (row !== undefined) this.#changes.push({ ...change, delete: row.id });
  }
}

/** Reports whether an attempt was interrupted after it had stored its order. */
export function isResumable({ isAttempting, order }: HostState): boolean {
  return isAttempting && order !== undefined;
}

/** Reports whether a host has a problem other than one that an outage has left behind. */
function hasOwnProblem(state: HostState): boolean {
  const problem = readCertificateProblem(state);
  return problem !== undefined && (problem.Code !== "acme-failed" || state.failures > 0);
}

function isRenewal({ firstIssue }: HostState): boolean {
  return firstIssue !== undefined;
}
