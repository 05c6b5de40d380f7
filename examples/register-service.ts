// A web server that registers itself with a health check and prints the number of healthy
// instances. Usage: register-service.ts PORT
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Client, clientOptionsOf } from "kvorum";

using client = new Client(clientOptionsOf(process.env));
const server = createServer((_, response) => response.end("Hello\n")).listen(
  Number(process.argv[2] ?? 0),
  "127.0.0.1",
);
await once(server, "listening");
const { port } = server.address() as AddressInfo;

const id = `web-${port}`;
await client.ask("PUT", "/v1/agent/service/register", {
  body: JSON.stringify({
    ID: id,
    Name: "web",
    Address: "127.0.0.1",
    Port: port,
    Check: {
      HTTP: `http://127.0.0.1:${port}/`,
      Interval: "1s",
      Timeout: "1s",
      DeregisterCriticalServiceAfter: "1m",
    },
  }),
});

const stop = new AbortController();
process.once("SIGINT", () => stop.abort());
for await (const instances of client.watch(
  { type: "service", service: "web", passingonly: true },
  stop,
)) {
  console.log(`${Array.isArray(instances) ? instances.length : 0} instances of web`);
}

await client.ask("PUT", `/v1/agent/service/deregister/${id}`);
server.close();
