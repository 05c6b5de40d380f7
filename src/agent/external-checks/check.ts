import type { Clock } from "../../lib/platform/index.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import type { ConcurrencyLimiter } from "../../lib/util/async/concurrency-limiter.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { isQuotaError, KvorumError } from "../../lib/util/errors.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import {
  type Check,
  type CheckDefinition,
  DEFAULT_READ_OPTIONS,
  decodeCheckDefinition,
  type RpcBackend,
  type TxnOp,
} from "../../model/index.ts";
import type { LocalAgent, LocalAgentSettings } from "../discovery/index.ts";

/** The fields of a definition that are used. None of them can start a program. */
const NETWORK_FIELDS: ReadonlySet<string> = new Set([
  "HTTP",
  "Method",
  "Header",
  "Body",
  "DisableRedirects",
  "TCP",
  "TCPUseTLS",
  "TLSServerName",
  "TLSSkipVerify",
  "Interval",
  "Timeout",
  "OutputMaxSize",
  "DeregisterCriticalServiceAfter",
]);
const DEFAULT_INTERVAL_MS = 30_000;

export interface ExternalCheckOptions {
  readonly local: Pick<LocalAgent, "runCheck">;
  readonly settings: LocalAgentSettings;
  /** Adds the token for external checks. */
  readonly backend: Pick<RpcBackend, "call">;
  readonly clock: Clock;
  readonly writeSlots: ConcurrencyLimiter;
  readonly onWriteError: (check: Check, error: unknown) => void;
}

type Result = Pick<Check, "status" | "output">;

/** Runs one check of an external node, and writes its changes to the catalog. */
export class ExternalCheck implements Disposable {
  readonly #options: ExternalCheckOptions;
  readonly #definition: CheckDefinition;
  readonly #runner: Disposable | undefined;
  #row: Check;
  #isWriting = false;
  #isStopped = false;
  /** The time before which a change of the output alone is not written. */
  #nextOutputAt = 0;
  #criticalSince: number | undefined;

  /** Throws if the definition is invalid. */
  constructor(row: Check, options: ExternalCheckOptions) {
    this.#options = options;
    this.#row = row;
    this.#definition = decodeNetworkDefinition(row);
    this.#runner = options.local.runCheck(row.checkId, this.#definition, (result) =>
      this.#report(result),
    );
  }

  /** Adopts the catalog's row. Returns false if it describes another check, which needs a restart. */
  update(row: Check): boolean {
    const previous = this.#row;
    if (row.modifyIndex === previous.modifyIndex) return true;
    this.#row = row;
    // The check was registered again, which restarts its timeout as it does on an agent.
    this.#criticalSince = undefined;
    return (
      row.createIndex === previous.createIndex && deepEqual(row.definition, previous.definition)
    );
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
    this.#runner?.[Symbol.dispose]();
  }

  #report(result: Result): void {
    const { clock, settings, writeSlots, onWriteError } = this.#options;
    const row = this.#row;
    const now = clock.now();
    this.#criticalSince = result.status === "critical" ? (this.#criticalSince ?? now) : undefined;
    const afterMs = this.#definition.deregisterCriticalServiceAfterMs;
    const criticalMs = now - (this.#criticalSince ?? now);
    const isExpired =
      afterMs > 0 &&
      row.serviceId !== "" &&
      criticalMs > Math.max(afterMs, settings.deregisterMinMs);
    const isOutputDue = row.output === "" || now >= this.#nextOutputAt;
    const isChanged = result.status !== row.status || (result.output !== row.output && isOutputDue);
    // The next run repeats a write that is skipped or fails.
    if (this.#isWriting || !(isChanged || isExpired)) return;
    this.#isWriting = true;
    const write = (): Promise<void> =>
      isExpired ? this.#deregister(row) : this.#store(row, result);
    const inSlot = writeSlots.owner();
    const written = inSlot(write).finally(() => {
      this.#isWriting = false;
    });
    runInBackground(written, (error) => onWriteError(row, error));
  }

  async #store(row: Check, result: Result): Promise<void> {
    const { clock, settings } = this.#options;
    try {
      await this.#commit(row, [buildCheckOp("cas", { ...row, ...result })]);
    } catch (error) {
      if (!isQuotaError(error)) throw error;
      // A full store still accepts the status alone.
      if (result.status !== row.status)
        await this.#commit(row, [buildCheckOp("cas", { ...row, ...result, output: "" })]);
    }
    this.#nextOutputAt = clock.now() + settings.checkUpdateIntervalMs;
  }

  async #deregister(row: Check): Promise<void> {
    const request = { node: row.node, options: DEFAULT_READ_OPTIONS };
    const { value } = await this.#options.backend.call("Catalog.NodeServices", request);
    const found = value?.services.find(
      ({ id }) => id.toLowerCase() === row.serviceId.toLowerCase(),
    );
    if (found === undefined) return;
    const { createIndex: _, modifyIndex: index, ...service } = found;
    await this.#commit(row, [
      buildCheckOp("delete-cas", row),
      { kind: "service", verb: "delete-cas", service, index, isExpired: true },
    ]);
  }

  /** Runs a transaction that depends on `row`. Throws if it fails although the row is unchanged. */
  async #commit(row: Check, ops: readonly TxnOp[]): Promise<void> {
    if (this.#isStopped) return;
    const { backend } = this.#options;
    const options = { datacenter: "", token: "" };
    const { results, errors } = await backend.call("Txn.Apply", { ops, options });
    const [written] = results;
    if (written?.kind === "check" && this.#row === row) this.#row = written.check;
    if (errors[0] === undefined) return;
    const request = { node: row.node, options: DEFAULT_READ_OPTIONS };
    const { value: checks } = await backend.call("Health.Node", request);
    const current = checks.find(({ checkId }) => checkId === row.checkId);
    if (current?.modifyIndex === row.modifyIndex) throw new KvorumError("internal", errors[0].what);
  }
}

function buildCheckOp(verb: "cas" | "delete-cas", row: Check): TxnOp {
  const { createIndex: _, modifyIndex: index, ...check } = row;
  return { kind: "check", verb, check, index };
}

function decodeNetworkDefinition(row: Check): CheckDefinition {
  const fields = Object.entries(row.definition as JsonObject);
  const allowed = Object.fromEntries(fields.filter(([name]) => NETWORK_FIELDS.has(name)));
  const decoded = decodeCheckDefinition(allowed);
  return decoded.intervalMs > 0 ? decoded : { ...decoded, intervalMs: DEFAULT_INTERVAL_MS };
}
