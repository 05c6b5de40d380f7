// Watches a key and prints each change. Usage: watch-key.ts KEY
import { Client, clientOptionsOf } from "kvorum";

const [key = "config/limit"] = process.argv.slice(2);
using client = new Client(clientOptionsOf(process.env));
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());

for await (const pair of client.watchKey(key, stop)) {
  console.log(pair === undefined ? `${key} is not there` : `${key} = ${pair.value.toString()}`);
}
