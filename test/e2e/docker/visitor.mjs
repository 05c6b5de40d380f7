// A client outside the cluster. It holds a WebSocket open through every node, and requests every
// site from every node until `stopFile` appears. It then prints its results in JSON.
// It does not verify certificates, because those of the test expire within a minute.
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const { addresses, sites, readyFile, stopFile } = JSON.parse(process.argv[2]);

function request(host, site, path, headers = {}) {
  const tls = { servername: site, rejectUnauthorized: false };
  return get({ host, path, headers: { Host: site, ...headers }, agent: false, ...tls });
}

async function openWebSocket(address) {
  const headers = { Connection: "Upgrade", Upgrade: "websocket" };
  const upgrade = request(address, sites[0], "/echo", headers);
  upgrade.on("response", ({ statusCode }) => upgrade.destroy(new Error(`status ${statusCode}`)));
  const [, socket] = await once(upgrade, "upgrade");
  return socket.on("error", () => undefined);
}

function echoes(socket) {
  return new Promise((resolve) => {
    socket.once("data", (data) => resolve(String(data) === "ping"));
    socket.once("close", () => resolve(false));
    socket.write("ping", (error) => error && resolve(false));
  });
}

const sockets = await Promise.all(addresses.map(openWebSocket));
writeFileSync(readyFile, "");
const failures = [];
let requests = 0;
while (!existsSync(stopFile)) {
  for (const address of addresses)
    for (const site of sites) {
      requests++;
      const body = await once(request(address, site, "/"), "response")
        .then(([response]) => text(response))
        .catch(String);
      if (body !== "ok\n") failures.push(`${new Date().toISOString()} ${site} ${address} ${body}`);
    }
  await sleep(100);
}
const answers = await Promise.all(sockets.map(echoes));
console.log(JSON.stringify({ requests, failures, echoes: answers.filter(Boolean).length }));
for (const socket of sockets) socket.destroy();
