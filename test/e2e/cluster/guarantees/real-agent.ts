import { Resolver } from "node:dns/promises";
import { getSystemErrorCode } from "../../../../src/lib/platform/dial/index.ts";
import type { TargetAgent } from "../../../guarantees/workload/target.ts";
import type { ServerProcess } from "../../../support/server-process.ts";

const DNS_TIMEOUT_MS = 3_000;

/** Adapts an agent's process to the clients of test/guarantees. */
export function toTargetAgent(agent: ServerProcess): TargetAgent {
  return {
    name: agent.name,
    getRun: () => agent.process.pid,
    async send({ method, path, body, headers, token, timeoutMs }) {
      const options = {
        headers: { ...headers, "X-Consul-Token": token },
        timeoutMs,
        body: body ?? "",
      };
      try {
        const response = await agent.api.request(method, path, options);
        return { ...response, text: response.body.toString() };
      } catch (error) {
        return getSystemErrorCode(error) === "ECONNREFUSED" ? "unsent" : "unknown";
      }
    },
    async resolve(name) {
      // A new resolver has no cached answers.
      const resolver = new Resolver({ timeout: DNS_TIMEOUT_MS, tries: 1 });
      resolver.setServers([`${agent.address}:8600`]);
      try {
        return await resolver.resolve4(name, { ttl: true });
      } catch (error) {
        const code = getSystemErrorCode(error);
        return code === "ENOTFOUND" || code === "ENODATA" ? [] : undefined;
      }
    },
  };
}
