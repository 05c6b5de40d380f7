import { type Explanation, explain } from "./explanations.ts";

export function suggestAgentStart(node: string): Explanation {
  return explain("fix-start-node", { node, command: "sudo systemctl start kvorum" });
}
