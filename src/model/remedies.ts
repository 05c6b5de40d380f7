import { type Explanation, explain, getTraits } from "./explanations.ts";

/** A way to solve a problem. If it has the parameter `command`, its text ends with that. */
export interface Remedy extends Explanation {
  readonly LosesData?: true;
}

/** Marks the remedies that can lose data, and moves them to the end. */
export function orderRemedies(remedies: readonly Explanation[]): readonly Remedy[] {
  const lossy = remedies.filter((remedy) => getTraits(remedy).losesData);
  return [
    ...remedies.filter((remedy) => !lossy.includes(remedy)),
    ...lossy.map((remedy): Remedy => ({ ...remedy, LosesData: true })),
  ];
}

export function formatRemedy({ Text, LosesData }: Pick<Remedy, "Text" | "LosesData">): string {
  return `→ ${LosesData ? "Can lose data: " : ""}${Text}`;
}

/** Formats remedies as lines. If the first one is a safe command, that gets a line of its own. */
export function formatRemedies(remedies: readonly Remedy[]): readonly string[] {
  const lines = remedies.map(formatRemedy);
  const [first = "", ...others] = lines;
  const command = remedies[0]?.Params?.["command"];
  if (typeof command !== "string" || remedies[0]?.LosesData || !first.endsWith(command))
    return lines;
  return [first.slice(0, -command.length).trimEnd(), `    ${command}`, ...others];
}

export function suggestAgentStart(node: string): Explanation {
  return explain("fix-start-node", { node, command: "sudo systemctl start kvorum" });
}
