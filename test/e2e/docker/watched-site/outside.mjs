// Receives notifications, and visits the site through each address. Prints both as lines of JSON.
import { createServer, get } from "node:http";
import { json } from "node:stream/consumers";

const print = (record) => console.log(JSON.stringify({ at: Date.now(), ...record }));

createServer(async (request, response) => {
  print({ message: await json(request) });
  response.end();
}).listen(9000);

function visit(host) {
  const headers = { host: "shop.example.com" };
  get({ host, headers, agent: false, signal: AbortSignal.timeout(5_000) }, (response) => {
    print({ host, status: response.resume().statusCode });
  }).on("error", () => print({ host, status: 0 }));
}

for (const host of process.argv.slice(2)) setInterval(visit, 1_000, host);
