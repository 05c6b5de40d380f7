// Declares how the writes of the KV, session and catalog endpoints count toward the quota.
import {
  type CatalogRegistration,
  DATA_WRITE,
  type KvReadOp,
  type KvWriteOp,
  labelUpkeep,
  type TxnOp,
  type WriteLabel,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import { MAX_ELECTION_WRITE_BYTES, MAX_SHORT_OUTPUT_LENGTH } from "../quota/limits.ts";
import { findCheck, findNode, findService, type StateStore } from "../state/index.ts";

type LabelContext = Pick<ServerContext, "state" | "settings" | "quota">;

/** Returns the caller of a request. Without ACLs, a client can send any token, so there is none. */
function getCaller({ settings }: LabelContext, token: string): string {
  return settings.access?.enabled ? token : "";
}

/** Labels a session or a lock. */
export function labelElection(
  context: LabelContext,
  token: string,
  owner: string,
  bytes: number,
): WriteLabel {
  if (bytes > MAX_ELECTION_WRITE_BYTES) return DATA_WRITE;
  return labelUpkeep("elections", getCaller(context, token), owner.toLowerCase());
}

/** Labels a KV operation, and records a lock for the labels of later writes. */
export function labelKvOp(
  context: LabelContext,
  op: KvWriteOp | KvReadOp,
  token: string,
): WriteLabel {
  if (!("value" in op)) return DATA_WRITE;
  const bytes = op.key.length + op.value.length;
  if (bytes > MAX_ELECTION_WRITE_BYTES) return DATA_WRITE;
  const { recentLocks } = context.quota;
  if (op.verb === "lock") recentLocks.record(op.key);
  if (op.verb === "lock" || op.verb === "unlock")
    return labelElection(context, token, op.session, bytes);
  const directory = recentLocks.findDirectory(op.key);
  if (directory === undefined) return DATA_WRITE;
  return labelUpkeep("takeovers", getCaller(context, token), directory);
}

export function labelTxnOp(context: LabelContext, op: TxnOp, token: string): WriteLabel {
  const { state } = context;
  if (op.kind === "kv") return labelKvOp(context, op.op, token);
  if (op.kind === "node") return labelNode(state, op.node.node, DATA_WRITE);
  if (op.kind === "service") return labelService(state, op.service.node, op.service.id, DATA_WRITE);
  return op.kind === "check" ? labelCheck(state, op.check, DATA_WRITE) : DATA_WRITE;
}

/** Lets agents add entries as upkeep, because a restarted agent must register its services again. */
export function labelRegistration(
  state: StateStore,
  { node: { node }, service, checks }: CatalogRegistration,
  isAgent: boolean,
): readonly WriteLabel[] {
  const labelNew = (serviceId: string): WriteLabel => {
    // An agent registers a task under the task's ID.
    if (state.tables.objects.rows.tasks.get(serviceId)) return labelUpkeep("workloads", node);
    return isAgent ? labelUpkeep("registrations", node) : DATA_WRITE;
  };
  return [
    labelNode(state, node, labelNew("")),
    service ? labelService(state, node, service.id, labelNew(service.id)) : DATA_WRITE,
    ...checks.map((check) =>
      isAgent && check.type === "maintenance"
        ? labelUpkeep("edits", node, "maintenance")
        : labelCheck(state, check, labelNew(check.serviceId)),
    ),
  ];
}

function labelNode({ tables }: StateStore, node: string, ifNew: WriteLabel): WriteLabel {
  return findNode(tables, node) ? labelUpkeep("edits", node, "") : ifNew;
}

function labelService(
  { tables }: StateStore,
  node: string,
  id: string,
  ifNew: WriteLabel,
): WriteLabel {
  return findService(tables, node, id) ? labelUpkeep("edits", node, id) : ifNew;
}

function labelCheck(
  { tables }: StateStore,
  { node, checkId, serviceId, output }: CatalogRegistration["checks"][number],
  ifNew: WriteLabel,
): WriteLabel {
  const label = findCheck(tables, node, checkId) ? labelUpkeep("edits", node, serviceId) : ifNew;
  // A status can be stored without its output, so output must not use up the node's share.
  const isLong = output.length > MAX_SHORT_OUTPUT_LENGTH;
  return isLong && label.class === "upkeep" ? labelUpkeep("registrations", "") : label;
}
