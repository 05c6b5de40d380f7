import type { ErrorCode } from "../../../lib/util/errors.ts";
import { asLogIndex, type LogIndex, type NodeId } from "../../../lib/util/ids.ts";
import { MAX_SERVERS } from "./limits.ts";
import type {
  Lineage,
  MembershipChange,
  RaftConfiguration,
  RaftConfigurationServer,
  RaftLogEntry,
  SnapshotMeta,
} from "./types.ts";

interface IndexedConfiguration {
  readonly index: LogIndex;
  readonly configuration: RaftConfiguration;
}

const EMPTY_CONFIGURATION: RaftConfiguration = { servers: [] };

/**
 * The configurations in the log and snapshot. The latest is in effect, whether or not it is
 * committed (thesis §4.1).
 */
export class ConfigurationHistory {
  /**
   * The configurations, ordered by log index. The first entry comes from the snapshot. If there is
   * no snapshot, the first entry is an empty configuration at index 0.
   */
  #history: IndexedConfiguration[];

  constructor(snapshot: SnapshotMeta | undefined, entries: readonly RaftLogEntry[]) {
    this.#history = [
      snapshot === undefined
        ? { index: asLogIndex(0), configuration: EMPTY_CONFIGURATION }
        : { index: snapshot.configurationIndex, configuration: snapshot.configuration },
    ];
    this.append(
      snapshot === undefined ? entries : entries.filter((entry) => entry.index > snapshot.index),
    );
  }

  get current(): RaftConfiguration {
    return this.#last().configuration;
  }

  get currentIndex(): LogIndex {
    return this.#last().index;
  }

  /** The previous configuration, or the current one if there is no other. */
  get previous(): RaftConfiguration {
    return (this.#history[this.#history.length - 2] ?? this.#last()).configuration;
  }

  append(entries: readonly RaftLogEntry[]): void {
    for (let at = 0; at < entries.length; at++) {
      const entry = entries[at] as RaftLogEntry;
      if (entry.kind === "config")
        this.#history.push({ index: entry.index, configuration: entry.configuration });
    }
  }

  /** Reverts to an earlier configuration when the log is truncated (Raft paper §6, thesis §4.1). */
  truncateFrom(index: number): void {
    while (this.#history.length > 1 && this.#last().index >= index) this.#history.pop();
  }

  /** Returns the configuration in effect at `index`. */
  at(index: LogIndex): IndexedConfiguration {
    let found = this.#history[0] as IndexedConfiguration;
    for (const indexed of this.#history) if (indexed.index <= index) found = indexed;
    return found;
  }

  /** Discards configurations older than the one in effect at `index`. */
  compact(index: LogIndex): void {
    const keep = this.#history.indexOf(this.at(index));
    this.#history.splice(0, keep);
  }

  reset(snapshot: SnapshotMeta): void {
    this.#history = [{ index: snapshot.configurationIndex, configuration: snapshot.configuration }];
  }

  find(id: NodeId): RaftConfigurationServer | undefined {
    return findServer(this.current, id);
  }

  #last(): IndexedConfiguration {
    return this.#history[this.#history.length - 1] as IndexedConfiguration;
  }
}

export function findServer(
  configuration: RaftConfiguration,
  id: NodeId,
): RaftConfigurationServer | undefined {
  return configuration.servers.find((server) => server.id === id);
}

export function isVoter(configuration: RaftConfiguration, id: NodeId): boolean {
  return findServer(configuration, id)?.suffrage === "voter";
}

export function countVoters(configuration: RaftConfiguration): number {
  let count = 0;
  for (const server of configuration.servers) if (server.suffrage === "voter") count++;
  return count;
}

/** Builds a configuration with the servers sorted by ID. */
export function buildRaftConfiguration(
  servers: Iterable<RaftConfigurationServer>,
  { epoch = "", lineage }: { readonly epoch?: string | undefined; readonly lineage?: Lineage } = {},
): RaftConfiguration {
  const sorted = [...servers].sort((a, b) => (a.id < b.id ? -1 : a.id > b.id ? 1 : 0));
  return { servers: sorted, ...(epoch !== "" && { epoch }), ...(lineage && { lineage }) };
}

/** Validates a bootstrap configuration. Returns the problem, or `undefined` if it is valid. */
export function validateRaftConfiguration(
  servers: readonly RaftConfigurationServer[],
): string | undefined {
  if (servers.length > MAX_SERVERS) return `more than ${MAX_SERVERS} servers`;
  const ids = new Set<string>();
  for (const server of servers) {
    if (server.id === "" || server.address === "") return "a server without id or address";
    if (ids.has(server.id)) return `server "${server.id}" twice`;
    ids.add(server.id);
  }
  return servers.some((server) => server.suffrage === "voter") ? undefined : "no voter";
}

export type MembershipChangePlan =
  | { readonly kind: "change"; readonly configuration: RaftConfiguration }
  | { readonly kind: "nothing" }
  | { readonly kind: "refused"; readonly code: ErrorCode; readonly reason: string };

/** The server's suffrage after each kind of change, or `undefined` if the server is removed. */
const SUFFRAGE_AFTER = {
  promote: "voter",
  demote: "learner",
  remove: undefined,
} as const satisfies Record<
  Exclude<MembershipChange["kind"], "add-learner" | "set-lineage">,
  RaftConfigurationServer["suffrage"] | undefined
>;

/**
 * Returns the configuration that results from a change, or the reason for rejecting it (thesis
 * §4.1, §4.2.1).
 */
export function planMembershipChange(
  current: RaftConfiguration,
  change: MembershipChange,
): MembershipChangePlan {
  if (change.kind === "set-lineage") {
    const history = { epoch: current.epoch, lineage: change.lineage };
    return { kind: "change", configuration: buildRaftConfiguration(current.servers, history) };
  }
  const known = findServer(current, change.id);
  if (change.kind === "add-learner") return planAdd(current, known, change);
  if (known === undefined)
    return {
      kind: "refused",
      code: "not-found",
      reason: `Cannot ${change.kind} server "${change.id}": it is not a member`,
    };
  const suffrage = SUFFRAGE_AFTER[change.kind];
  if (known.suffrage === suffrage) return { kind: "nothing" };
  const others = current.servers.filter((server) => server !== known);
  if (
    suffrage !== "voter" &&
    known.suffrage === "voter" &&
    !others.some((server) => server.suffrage === "voter")
  ) {
    return {
      kind: "refused",
      code: "conflict",
      reason: `Cannot ${change.kind} server "${change.id}": it is the last voter`,
    };
  }
  return {
    kind: "change",
    configuration:
      suffrage === undefined
        ? buildRaftConfiguration(others, current)
        : buildRaftConfiguration([...others, { ...known, suffrage }], current),
  };
}

function planAdd(
  current: RaftConfiguration,
  known: RaftConfigurationServer | undefined,
  change: MembershipChange & { readonly kind: "add-learner" },
): MembershipChangePlan {
  const { id, address, name } = change;
  if (known?.address === address && known.name === name) return { kind: "nothing" };
  if (known === undefined && current.servers.length >= MAX_SERVERS) {
    return {
      kind: "refused",
      code: "conflict",
      reason: `Cannot add server "${id}": there are ${MAX_SERVERS} already`,
    };
  }
  const added: RaftConfigurationServer = {
    id,
    address,
    name,
    suffrage: known?.suffrage ?? "learner",
  };
  return {
    kind: "change",
    configuration: buildRaftConfiguration(
      [...current.servers.filter((server) => server !== known), added],
      current,
    ),
  };
}
