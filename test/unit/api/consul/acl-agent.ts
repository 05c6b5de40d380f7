import assert from "node:assert/strict";
import { after, before } from "node:test";
import { runCli } from "../../../../src/cli/main.ts";
import { type Agent, loadConfig, startAgent } from "../../../../src/index.ts";
import { until } from "../../../support/until.ts";

export const ROOT = "11111111-2222-3333-4444-555555555555";
export let agent: Agent;

export async function send(request: string, body?: unknown, token = ROOT) {
  const [method = "", path = ""] = request.split(" ");
  const response = await fetch(`http://${agent.httpAddress}/v1/${path}`, {
    method,
    headers: { "X-Consul-Token": token },
    body: body === undefined ? null : JSON.stringify(body),
  });
  return { status: response.status, text: await response.text(), headers: response.headers };
}

export async function json(request: string, body?: unknown, token = ROOT) {
  const { status, text } = await send(request, body, token);
  assert.equal(status, 200, `${request}: ${text}`);
  return JSON.parse(text || "null");
}

/** Runs a command against the agent, asserts that it succeeds and returns its output. */
export async function kvorum(command: string, input = ""): Promise<string> {
  const lines: string[] = [];
  const print = (line: string | Uint8Array) => void lines.push(String(line));
  const code = await runCli(command.split(" "), {
    env: { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: ROOT },
    write: print,
    print,
    error: print,
    input: async () => Buffer.from(input),
    onInterrupt: () => ({ [Symbol.dispose]: () => undefined }),
  });
  assert.equal(code, 0, lines.join("\n"));
  return lines.join("\n");
}

/**
 * Runs a default-deny agent for the enclosing suite, and bootstraps it with the secret `ROOT`. The
 * other helpers in this file use that agent.
 */
export function useAclAgent(aclSettings: object = {}): void {
  before(async () => {
    const settings = {
      acl: { enabled: true, default_policy: "deny", tokens: { agent: ROOT }, ...aclSettings },
      // The agent's own coordinate would appear between two reads that a test compares.
      sync_coordinate_interval_min: "1h",
    };
    agent = await startAgent({ config: await loadConfig({ dev: true, settings }) });
    await until("a leader is elected", async () => (await json("GET status/leader")) !== "");
    await until("ACLs are bootstrapped", () => kvorum("acl bootstrap -", ROOT).catch(() => false));
  });
  after(() => agent[Symbol.asyncDispose]());
}
