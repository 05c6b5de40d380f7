// A web server that registers itself with a heartbeat and prints the number of healthy
// instances. Usage: register-service.ts PORT
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Client, clientOptionsOf, type Instance } from "kvorum";

using client = new Client(clientOptionsOf(process.env));
const server = createServer((_, response) => response.end("Hello\n")).listen(
  Number(process.argv[2] ?? 0),
  "127.0.0.1",
);
await once(server, "listening");
const { port } = server.address() as AddressInfo;

const stopped = Promise.race([once(process, "SIGINT"), once(process, "SIGTERM")]);
const report = (instances: readonly Instance[]): void =>
  console.log(`${instances.length} instances of web`);
await using registration = await client.register({ Name: "web", Address: "127.0.0.1", Port: port });
await using web = await client.resolve("web", { onChange: report });
console.log(`registered as ${registration.id}`);
report(web.instances);

await stopped;
await registration.drain(server);
