import { quoteShellWord } from "../../lib/util/shell.ts";
import {
  type ClusterProblem,
  type Explanation,
  explain,
  getProblemDefinition,
  hasTaskLogs,
  orderRemedies,
} from "../../model/index.ts";

/** Orders a problem's remedies. Unless the first is a safe command, an inspection precedes it. */
export function addNextStep(problem: ClusterProblem, leader: string): ClusterProblem {
  const Remedies = orderRemedies(problem.Remedies ?? []);
  const [first] = Remedies;
  const hasCommand = first?.Params?.["command"] !== undefined;
  // The cause of an effect has the next step for both.
  const needsNoStep = problem.CausedBy !== undefined || problem.Recovered === true;
  if (first === undefined && needsNoStep) return problem;
  if (!first?.LosesData && (hasCommand || needsNoStep)) return { ...problem, Remedies };
  return { ...problem, Remedies: [suggestInspection(problem, leader), ...Remedies] };
}

function suggestInspection(problem: ClusterProblem, leader: string): Explanation {
  const { Code, Service, Node, Resource, Volume, Receiver } = problem;
  const suggest = (...words: readonly string[]): Explanation =>
    explain("fix-inspect", { command: ["kvorum", ...words].map(quoteShellWord).join(" ") });
  if (Receiver !== undefined) return suggest("notify", "test", Receiver);
  if (Volume !== undefined) return suggest("volume", "inspect", Volume);
  if (Service !== "" && hasTaskLogs(problem))
    return suggest("service", "logs", "--tail", "50", Service);
  const name = Service || Resource?.split(" ")[1];
  if (name !== undefined) return suggest("why", name);
  const node = Node || leader;
  if (node === "") return suggest("members");
  const { inspection } = getProblemDefinition(Code);
  if (inspection === undefined) return explain("fix-read-log", { node, command: "kvorum monitor" });
  const { command, onNode } = inspection;
  return onNode
    ? explain("fix-inspect-node", { node, command })
    : explain("fix-inspect", { command });
}
