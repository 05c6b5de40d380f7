// A load that repeats more questions than any cache holds. Only a repeat makes a server track an
// answer.
import type { ServerProcess } from "../../../test/support/server-process.ts";
import { createResolver, findNothing, type MemoryLoad, sendJson } from "./agent-requests.ts";

const NODES = 400;
const SERVICES_PER_NODE = 50;
const NAMES_PER_ROUND = 4;

export function createLookups(agent: ServerProcess): MemoryLoad {
  const resolver = createResolver(agent);
  const askTwice = async (ask: () => Promise<unknown>): Promise<void> => {
    await ask();
    await ask();
  };
  const lookUp = (number: number): Promise<unknown> => {
    const service = `web-${number % (NODES * SERVICES_PER_NODE)}`;
    return Promise.all([
      askTwice(() => resolver.resolveSrv(`${service}.service.consul`)),
      askTwice(() => findNothing(resolver, `missing-${number}.service.consul`)),
      askTwice(() => sendJson(agent, ["GET", `/v1/health/service/${service}?stale`])),
    ]);
  };
  return {
    async prepare() {
      for (let node = 0; node < NODES; node++) await registerNode(agent, node);
    },
    async runRound(round) {
      const first = round * NAMES_PER_ROUND;
      await Promise.all(Array.from({ length: NAMES_PER_ROUND }, (_, at) => lookUp(first + at)));
    },
  };
}

function registerNode(agent: ServerProcess, number: number): Promise<unknown> {
  const Node = `node-${number}`;
  const services = Array.from({ length: SERVICES_PER_NODE }, (_, at) => {
    const name = `web-${number * SERVICES_PER_NODE + at}`;
    return { Service: { Verb: "set", Node, Service: { ID: name, Service: name, Port: 80 } } };
  });
  const node = { Node: { Verb: "set", Node: { Node, Address: "127.0.0.2" } } };
  return sendJson(agent, ["PUT", "/v1/txn", [node, ...services]]);
}
