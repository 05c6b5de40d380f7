// Lists a watch among the consumers of its key, prefix or service.
import { basename } from "node:path";
import type { Clock } from "../../lib/platform/index.ts";
import {
  CONSUMER_HEARTBEAT_MS,
  type ConsumerProblem,
  type ConsumerReport,
  type ConsumerSubject,
  MAX_CONSUMER_TEXT_LENGTH,
  UNKNOWN_VERSION,
} from "../../lib/util/consumers.ts";
import { ignoreOperationalError, type KvorumError } from "../../lib/util/errors.ts";
import { isJsonArray, type JsonValue } from "../../lib/util/json.ts";
import { computeWatchDigest } from "./checkpoint-store.ts";
import type { WatchQuery, WatchStateMachine } from "./core/index.ts";
import type { AgentWatch, WatchHandler } from "./definition.ts";

/** A handler's output and its arguments can contain values, so the report has neither. */
const HANDLER_FAILURE: ConsumerProblem = {
  Cause: "reload",
  Message: "The handler has failed. The agent's log has the reason",
};

export interface WatchConsumers {
  /** The agent's datacenter. Only its data can be reported. */
  readonly datacenter: string;
  readonly registry: {
    update(id: string, sequence: number, report: ConsumerReport): void;
    remove(id: string): void;
  };
  /** Reports whether ACLs have caused a query's failure. */
  readonly isDenial: (error: KvorumError) => boolean;
}

interface ReportOptions extends WatchConsumers {
  readonly clock: Clock;
  readonly watch: AgentWatch;
  readonly input: ConsumerSubject;
  readonly core: WatchStateMachine;
}

type Answer = { readonly value: JsonValue; readonly index: string };

/** Returns the subject that a watch can report, if it has one. */
export function findReportedInput(
  { plan }: AgentWatch,
  datacenter: string,
): ConsumerSubject | undefined {
  const { input, question } = plan;
  const isLocal = (question.query["dc"] ?? datacenter) === datacenter;
  return isLocal && input && input.Name.length <= MAX_CONSUMER_TEXT_LENGTH ? input : undefined;
}

/** Keeps the report of one watch current, until its disposal. */
export class WatchReport implements Disposable {
  readonly #options: ReportOptions;
  readonly #id: string;
  #sequence = 0;
  #denial: ConsumerProblem | undefined;
  #heartbeat: Disposable | undefined;

  constructor(options: ReportOptions) {
    this.#options = options;
    // The HTTP API accepts no ID with a space, so no client can replace this report.
    this.#id = `watch ${computeWatchDigest(options.watch.id)}`;
  }

  /** Returns the version that an answer to the watch's query shows. */
  async findVersion(
    { value, index }: Answer,
    isResultEmpty: (query: WatchQuery) => Promise<boolean>,
  ): Promise<number> {
    if (!isEmpty(value)) return Number(index);
    const { input, watch } = this.#options;
    if (input.Kind !== "service") return 0;
    // The version is that of the whole service, whose instances the query may have filtered out.
    const { question } = watch.plan;
    const query = { stale: question.query["stale"] };
    const isAbsent = await isResultEmpty({ ...question, query }).catch(ignoreOperationalError);
    return isAbsent ? 0 : Number(index);
  }

  /** Reports the watch's state after an event. `error` is that of the last query. */
  update(error: KvorumError | undefined): void {
    const isDenied = error !== undefined && this.#options.isDenial(error);
    this.#denial = isDenied ? { Cause: "denied", Message: shorten(error.message) } : undefined;
    this.#send();
  }

  [Symbol.dispose](): void {
    this.#heartbeat?.[Symbol.dispose]();
    this.#options.registry.remove(this.#id);
  }

  #send(): void {
    const { clock, registry, watch, input, core } = this.#options;
    const { inUse = UNKNOWN_VERSION, seen = UNKNOWN_VERSION, rejected } = core.versions;
    this.#heartbeat?.[Symbol.dispose]();
    this.#heartbeat = clock.after(CONSUMER_HEARTBEAT_MS, () => this.#send());
    try {
      registry.update(this.#id, ++this.#sequence, {
        Kind: "watch",
        Name: shorten(getHandlerName(watch.handler)),
        Instance: `${watch.plan.type} watch`,
        // Report the version that failed, so that `-wait` does not blame a later write.
        Inputs: [{ ...input, InUse: inUse, Seen: rejected ?? seen }],
        Problem: this.#denial ?? (rejected === undefined ? undefined : HANDLER_FAILURE),
      });
    } catch (error) {
      // The agent has too many consumers, which must not stop the watch.
      ignoreOperationalError(error);
    }
  }
}

/** A shell line or a URL can contain a secret in any position. */
function getHandlerName(handler: WatchHandler): string {
  if (handler.kind === "web") return "http-handler";
  return typeof handler.command === "string" ? "shell-handler" : basename(handler.command[0] ?? "");
}

function isEmpty(value: JsonValue): boolean {
  return value === null || (isJsonArray(value) && value.length === 0);
}

function shorten(text: string): string {
  return text.slice(0, MAX_CONSUMER_TEXT_LENGTH);
}
