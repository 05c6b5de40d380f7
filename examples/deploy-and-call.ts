// Registers itself, becomes the leader, deploys a web server as a plain process, finds it and calls
// it. The agent must allow process tasks, as `npm start` does.
import { setTimeout } from "node:timers/promises";
import { Client, clientOptionsOf, type Resolver } from "kvorum";

const SERVER = `require("node:http")
  .createServer((_, response) => response.end("Hello"))
  .listen(process.env.PORT)`;

using client = new Client(clientOptionsOf(process.env));
await using registration = await client.register({ Name: "deployer" });
await using leadership = await client.elect("example/deployer", { value: registration.id });
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());
const options = { signal: AbortSignal.any([leadership.lost, stop.signal]) };

const web = { image: "process", command: [process.execPath, "-e", SERVER], ports: ["80"] };
const project = { name: "hello", compose: { services: { web } } };
const { objects } = await client.workloads.deploy(project, options);
for (const { action, kind, name } of objects) console.log(`${action} ${kind} ${name}`);

try {
  await using servers = await client.resolve("hello_web", options);
  console.log(await callUntilReady(servers));
} finally {
  await client.workloads.remove("hello");
}

/** Calls an instance, and retries while there is none or its process does not listen yet. */
async function callUntilReady(servers: Resolver): Promise<string> {
  for (;;) {
    const response = await servers.fetch("/", options).catch(() => undefined);
    if (response) return `${response.url} says ${await response.text()}`;
    await setTimeout(100, undefined, options);
  }
}
