// The repeated warnings of this server and its clients. They exist only in memory.

import type { Clock } from "../../lib/platform/index.ts";
import { memoizeByObject } from "../../lib/util/memoize.ts";
import {
  MAX_WARNINGS_PER_AGENT,
  type MethodRequest,
  WARNING_REPORT_INTERVAL_MS,
  type WarningReport,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { recordClientFindings } from "./findings.ts";

/** Outlasts one lost report. */
const REPORT_LIFETIME_MS = 2.5 * WARNING_REPORT_INTERVAL_MS;
/** Together, these keep a server's reports near one megabyte at most. */
const MAX_REPORTS = 200;
const MAX_TEXT_LENGTH = 500;

/** Holds the last report of each client agent that has sent one to this server. */
class ClientWarningStore {
  readonly #clock: Pick<Clock, "now">;
  readonly #reports = new Map<string, { readonly at: number; readonly report: WarningReport }>();

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  record({ node, warnings: all }: WarningReport): void {
    this.#reports.delete(node);
    if (all.length === 0 || this.list().length >= MAX_REPORTS) return;
    const warnings = all.slice(0, MAX_WARNINGS_PER_AGENT).map(({ key, text, count }) => ({
      key: key.slice(0, MAX_TEXT_LENGTH),
      text: text.slice(0, MAX_TEXT_LENGTH),
      count,
    }));
    this.#reports.set(node, { at: this.#clock.now(), report: { node, warnings } });
  }

  /** Deletes the expired reports, and returns the others. */
  list(): WarningReport[] {
    const cutoff = this.#clock.now() - REPORT_LIFETIME_MS;
    for (const [node, { at }] of this.#reports) if (at < cutoff) this.#reports.delete(node);
    return [...this.#reports.values()].map(({ report }) => report);
  }
}

const getClientWarnings = memoizeByObject(
  ({ platform }: ServerContext) => new ClientWarningStore(platform.clock),
);

/** Stores a report, unless it claims the name of another member. */
export function recordClientWarnings(
  context: ServerContext,
  report: MethodRequest<"Internal.ReportWarnings">,
): void {
  const { agentId, node } = report;
  if (!context.members.members().some(({ id, name }) => id === agentId && name === node)) return;
  getClientWarnings(context).record(report);
  recordClientFindings(context, node, report);
}

/** Returns the repeated warnings of this server and of its clients, without ACLs. */
export function listKnownWarnings(context: ServerContext): readonly WarningReport[] {
  const { platform, settings } = context;
  const warnings = platform.log.listRepeatedWarnings?.().slice(0, MAX_WARNINGS_PER_AGENT) ?? [];
  const own = warnings.length === 0 ? [] : [{ node: settings.nodeName, warnings }];
  return [...own, ...getClientWarnings(context).list()];
}
