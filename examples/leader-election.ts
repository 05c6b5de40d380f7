// Elects a leader among several processes. Usage: leader-election.ts NAME
//
// Start a few instances, then stop the leader to see another one take over.
import { Client, clientOptionsOf } from "kvorum";

const [name = `process ${process.pid}`] = process.argv.slice(2);
using client = new Client(clientOptionsOf(process.env));
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());

while (!stop.signal.aborted) {
  console.log(`${name} waits`);
  try {
    await using leadership = await client.elect("example/leader", {
      value: name,
      signal: stop.signal,
    });
    console.log(`${name} leads`);
    await lead(AbortSignal.any([leadership.lost, stop.signal]));
    console.log(`${name} leads no more`);
  } catch (error) {
    if (!stop.signal.aborted) throw error;
  }
}

/** Does the leader's work until the signal aborts. By then another process may be the leader. */
function lead(until: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const work = setInterval(() => console.log(`${name} works`), 1_000);
    until.addEventListener("abort", () => {
      clearInterval(work);
      resolve();
    });
  });
}
