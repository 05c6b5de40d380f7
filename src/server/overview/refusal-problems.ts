// Reports the agents that try to join with another datacenter, or with a member's node ID.

import { groupBy } from "../../lib/util/collections/maps.ts";
import { isSameUuid } from "../../lib/util/uuid.ts";
import {
  type ClusterProblem,
  explain,
  getProblemId,
  type RefusedAgent,
  toProblemText,
} from "../../model/index.ts";
import type { Member } from "../member.ts";

/** The time that the news of a member's failure may take to reach every agent. */
const FAILURE_SPREAD_MS = 10_000;

type KnownMember = Pick<Member, "id" | "name" | "address" | "status" | "failedAtMs">;

/** Returns a problem for each name under which agents are refused. */
export function listRefusalProblems(
  refused: readonly RefusedAgent[],
  members: readonly KnownMember[],
  datacenter: string,
  nowMs: number,
): readonly ClusterProblem[] {
  const latest = [...groupBy(refused, ({ address }) => address).values()]
    .map((reports) => reports.reduce((best, each) => (each.ageMs < best.ageMs ? each : best)))
    .sort((a, b) => (a.address < b.address ? -1 : 1));
  const problems = latest.flatMap((agent) =>
    agent.cause === "datacenter"
      ? buildDatacenterProblem(agent, datacenter)
      : (findCloneProblem(agent, members, nowMs) ?? []),
  );
  return [...groupBy(problems, getProblemId).values()].map((group) =>
    group.reduce((first) => ({ ...first, Count: first.Count + 1 })),
  );
}

function buildDatacenterProblem(agent: RefusedAgent, wanted: string): ClusterProblem {
  const { address, datacenter: name } = agent;
  return {
    Code: "datacenter-wrong",
    Severity: "warning",
    Service: "",
    Node: agent.name,
    Count: 1,
    ...toProblemText(explain("datacenter-wrong", { address, name, wanted })),
    Remedies: [
      explain("fix-datacenter", { command: "sudo systemctl restart kvorum" }),
      explain("fix-join-address"),
    ],
  };
}

/**
 * Returns the problem of a clone whose original runs. An agent that returns with a new name or
 * address is also refused for a moment, and then refuses its own past, but it is no clone.
 */
function findCloneProblem(
  { name, address, id, ageMs }: RefusedAgent,
  members: readonly KnownMember[],
  nowMs: number,
): ClusterProblem | undefined {
  const holders = members.filter((member) => isSameUuid(member.id, id));
  const own = holders.find((each) => each.name === name && getIp(each.address) === getIp(address));
  const isTrying = own?.status === "failed" && nowMs - own.failedAtMs > ageMs + FAILURE_SPREAD_MS;
  const holder = holders.find(({ status }) => status === "alive");
  if (holder === undefined || (own !== undefined && !isTrying)) return undefined;
  const facts = { address, node: holder.name, holder: getIp(holder.address), id };
  return {
    Code: "node-id-cloned",
    Severity: "warning",
    Service: "",
    Node: name,
    Count: 1,
    ...toProblemText(explain("node-id-cloned", facts)),
    Remedies: [
      explain("fix-stop-clone", { address: getIp(address), command: "sudo systemctl stop kvorum" }),
      explain("fix-clone"),
    ],
  };
}

/** Omits the port, because a server is listed with its RPC port. */
function getIp(address: string): string {
  return address.replace(/:\d+$/, "");
}
