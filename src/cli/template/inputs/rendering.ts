import { isTransient } from "../../../api/client/index.ts";
import { type KeySelection, type KeySnapshot, toReadProblem } from "../../../api/mirror/index.ts";
import type { ConsumerProblem } from "../../../lib/util/consumers.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { JsonValue } from "../../../lib/util/json.ts";
import { type KeySource, listSelectionNames } from "./key-source.ts";
import { createPrefixAccessQuery, type Query } from "./queries.ts";
import type { QueryWatch } from "./query-watch.ts";

const MAX_QUERIES = 1_024;
const MAX_KEY_NAMES = 16_384;

/** Why a rendering must not be used. `waiting` passes without an operator, and `failed` may not. */
export type Obstacle =
  | { readonly kind: "loading" }
  | {
      readonly kind: "waiting" | "failed";
      readonly message: string;
      /** The cause to report to the agent. An outage has none, because `status` shows it. */
      readonly cause: ProblemCause | undefined;
    };

type ProblemCause = ConsumerProblem["Cause"];

export function toObstacleProblem(obstacle: Obstacle | undefined): ConsumerProblem | undefined {
  if (obstacle === undefined || obstacle.kind === "loading") return undefined;
  return obstacle.cause && { Cause: obstacle.cause, Message: obstacle.message };
}

/** The keys that a rendering has read in one datacenter, before and after its first obstacle. */
interface KeyUsage {
  readonly certain: Set<string>;
  readonly guesses: Set<string>;
}

/**
 * One execution of all templates. It gives them the inputs that have loaded, and records the inputs
 * that they ask for. Templates continue with placeholders, so that many inputs load at once.
 */
export class Rendering {
  /** The first obstacle. Any later one may only be the effect of a placeholder. */
  obstacle: Obstacle | undefined;
  /** Whether the templates have asked for too many inputs, so that no further one should be watched. */
  isOverLimit = false;
  readonly queries = new Map<string, Query>();
  readonly keyUsages = new Map<string, KeyUsage>();
  readonly #watches: ReadonlyMap<string, QueryWatch>;
  readonly #keySources: ReadonlyMap<string, KeySource>;
  readonly #describeError: (error: Error) => string;

  constructor(
    watches: ReadonlyMap<string, QueryWatch> = new Map(),
    keySources: ReadonlyMap<string, KeySource> = new Map(),
    describeError = (error: Error): string => error.message,
  ) {
    this.#watches = watches;
    this.#keySources = keySources;
    this.#describeError = describeError;
  }

  /** Returns the last result of a query, or `undefined` if it has none. */
  read<T>(query: Query, decode: (json: JsonValue) => T): T | undefined {
    if (!this.queries.has(query.id)) this.#checkQueryCount();
    this.queries.set(query.id, query);
    const watch = this.#watches.get(query.id);
    const value = watch?.get(decode);
    this.#recordState(query.subject, value !== undefined, watch?.error);
    return value;
  }

  /** Returns the last snapshot that has a selection, or `undefined` if there is none. */
  readKeys(selection: KeySelection, datacenter: string): KeySnapshot | undefined {
    const names = listSelectionNames(selection);
    if (!this.keyUsages.has(datacenter)) this.#checkQueryCount();
    const usage = this.keyUsages.get(datacenter) ?? { certain: new Set(), guesses: new Set() };
    this.keyUsages.set(datacenter, usage);
    const used = this.obstacle === undefined ? usage.certain : usage.guesses;
    for (const name of names) if (!usage.certain.has(name)) used.add(name);
    if (usage.certain.size + usage.guesses.size > MAX_KEY_NAMES)
      this.#refuse(`${MAX_KEY_NAMES} keys and prefixes`);
    const { snapshot, error } = this.#keySources.get(datacenter)?.lookUp(names) ?? {};
    this.#recordState("keys", snapshot !== undefined, error);
    if (snapshot === undefined) return undefined;
    for (const prefix of selection.folders) {
      // `app` names the folder `app/` if that exists, so hidden keys in `app-staging/` do not count.
      const isFolder = !prefix.endsWith("/") && snapshot.list(`${prefix}/`).length > 0;
      const name = isFolder && prefix !== "" ? `${prefix}/` : prefix;
      this.read(createPrefixAccessQuery(name, datacenter), () => true);
    }
    return snapshot;
  }

  /** Records that the templates need something that does not exist. */
  waitFor(subject: string): void {
    this.obstacle ??= { kind: "waiting", message: `Waiting for ${subject}`, cause: "invalid" };
  }

  fail(message: string): void {
    this.obstacle ??= { kind: "failed", message, cause: "invalid" };
  }

  #recordState(subject: string, hasValue: boolean, error: Error | undefined): void {
    if (error !== undefined)
      this.obstacle ??= {
        kind: isTransient(error) ? "waiting" : "failed",
        message: `Failed to read ${subject}: ${this.#describeError(error)}`,
        cause: getReadFailureCause(error),
      };
    if (!hasValue) this.obstacle ??= { kind: "loading" };
  }

  #checkQueryCount(): void {
    if (this.queries.size + this.keyUsages.size >= MAX_QUERIES)
      this.#refuse(`${MAX_QUERIES} queries`);
  }

  /** Ends the execution. The limit replaces an earlier obstacle, because loading would not help. */
  #refuse(limit: string): never {
    const message = `The templates exceed the limit of ${limit}`;
    this.obstacle = { kind: "failed", message, cause: "invalid" };
    this.isOverLimit = true;
    throw new Error(message);
  }
}

function getReadFailureCause(error: Error): ProblemCause | undefined {
  return error instanceof KvorumError ? toReadProblem(error)?.Cause : "invalid";
}
