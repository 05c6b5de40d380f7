import { join } from "node:path";
import { parseArgs } from "node:util";
import { freeLoopback } from "../../test/support/addresses.ts";
import type { ApiResponse } from "../../test/support/api.ts";
import { createTempDirectory } from "../../test/support/processes.ts";
import { findPeerProgram, PROGRAM } from "../../test/support/programs.ts";
import { ServerProcess } from "../../test/support/server-process.ts";
import { until } from "../../test/support/until.ts";
import { neighbourSteps } from "./http/neighbours.ts";
import { findOrderMismatch, type IndexPair, normalizeResponse } from "./http/normalize.ts";
import { generateSteps, type Step } from "./http/steps.ts";

const USAGE = `npm run compare:http -- [--walks 20] [--writes 40] [--seed 1] [--neighbours]
Starts this Kvorum and the real Consul 1.8.7 (scripts/peers installs it) and sends both the same requests at random: keys, sessions, transactions,
catalog, queries, and reads of all of it. Compares every answer, and over a whole walk the order of all indexes. Prints what led to a difference.
With --neighbours it sends, instead, bodies that are one field away from good ones: each field of what is registered, in every type of JSON.`;
const STEPS_SHOWN = 15;
/** Placeholder for any Raft index that predates the current test run. */
const OLD = 2;

const { values } = parseArgs({
  options: {
    walks: { type: "string", default: "20" },
    writes: { type: "string", default: "40" },
    seed: { type: "string", default: "1" },
    neighbours: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});

class Side {
  readonly server: ServerProcess;
  /** ID of the most recently created session, initially a nonexistent ID. */
  session = "00000000-0000-0000-0000-000000000000";
  /** The highest Raft index before the current test run started. */
  mark = 0;

  constructor(server: ServerProcess) {
    this.server = server;
  }

  async request({ method, path, body }: Step): Promise<ApiResponse> {
    const response = await this.server.api.request(
      method,
      path.replace("SESSION", this.session),
      body === undefined ? {} : { body: body.replace("SESSION", this.session) },
    );
    if (path === "/v1/session/create" && response.status === 200)
      this.session = JSON.parse(response.body.toString()).ID;
    return response;
  }

  async begin(walk: string): Promise<void> {
    await this.request({ method: "PUT", path: "/v1/kv/walk-begins", body: walk });
    const { body } = await this.request({ method: "GET", path: "/v1/kv/walk-begins" });
    this.mark = JSON.parse(body.toString())[0].ModifyIndex;
  }

  age(index: number): number {
    return index > 1 && index <= this.mark ? OLD : index;
  }
}

if (values.help) console.log(USAGE);
else process.exitCode = await main();

async function main(): Promise<number> {
  const consul = findPeerProgram("usr/bin/consul");
  if (consul === undefined) {
    console.error("Consul 1.8.7 is not installed; run scripts/peers to install it");
    return 2;
  }
  const ours = await startServer(PROGRAM);
  const theirs = await startServer(consul);
  try {
    if (values.neighbours) return await neighbours(ours, theirs);
    let different = 0;
    for (let walk = 0; walk < Number(values.walks); walk++) {
      const seed = Number(values.seed) + walk;
      const fault = await runWalk(seed, ours, theirs);
      if (fault === undefined) continue;
      different++;
      console.log(`seed ${seed}\n${fault}\n`);
    }
    console.log(`${values.walks} walks of ${values.writes} writes: ${different} with a difference`);
    return different === 0 ? 0 : 1;
  } finally {
    await Promise.all([ours.server.kill(), theirs.server.kill()]);
  }
}

/**
 * Sends mutated requests and prints each response that differs. Skips requests that Consul does not
 * answer.
 */
async function neighbours(ours: Side, theirs: Side): Promise<number> {
  let different = 0;
  let count = 0;
  for (const step of neighbourSteps()) {
    count++;
    const [a, b] = await Promise.all(
      [ours, theirs].map(async (side) => {
        // Some of these crash Consul's handlers.
        const response = await side.request(step).catch(() => undefined);
        return (
          response &&
          maskDetails(
            normalizeResponse(response, {
              address: side.server.address,
              unordered: step.unordered === true,
            }).text,
          )
        );
      }),
    );
    if (b === undefined || a === b) continue;
    different++;
    console.log(`${step.method} ${step.path} ${step.body ?? ""}\n- ${b}\n+ ${a ?? "no answer"}\n`);
  }
  console.log(`${count} requests, ${different} answered differently`);
  return different === 0 ? 0 : 1;
}

/** Masks Go type names and check output, which are not part of the compatibility contract. */
function maskDetails(text: string): string {
  return text
    .replace(/(json: cannot unmarshal ).*/g, "$1…")
    .replace(/("Output": ")[^"]*(refused|timeout|failing|associated)[^"]*"/g, '$1…"');
}

async function startServer(program: string): Promise<Side> {
  const address = `${await freeLoopback()}.1`;
  const directory = join(createTempDirectory("walk"), "n");
  const config = { bootstrap: true, performance: { raft_multiplier: 1 } };
  const server = new ServerProcess({ program, name: "n", address, directory, config });
  server.start();
  await until("the server is in its own catalog", async () => {
    const { body } = await server.api.request("GET", "/v1/health/service/consul?passing");
    return body.includes('"wan"');
  });
  return new Side(server);
}

/**
 * Sends one random request sequence to both servers. Returns the first mismatch and the requests
 * that led to it, or `undefined` if all responses match.
 */
async function runWalk(seed: number, ours: Side, theirs: Side): Promise<string | undefined> {
  await Promise.all([ours.begin(String(seed)), theirs.begin(String(seed))]);
  const taken: string[] = [];
  const pairs: IndexPair[] = [];
  for (const step of generateSteps(seed, Number(values.writes), `w${seed}x`)) {
    taken.push(`${step.method} ${step.path} ${step.body ?? ""}`);
    const unordered = step.unordered === true;
    const [a, b] = await Promise.all(
      [ours, theirs].map(async (side) =>
        normalizeResponse(await side.request(step), { address: side.server.address, unordered }),
      ),
    );
    if (a === undefined || b === undefined) continue;
    if (a.text !== b.text || a.indexes.length !== b.indexes.length)
      return `${formatSteps(taken)}\n- ${b.text}\n+ ${a.text}`;
    a.indexes.forEach((index, at) => {
      pairs.push({
        step: taken.length - 1,
        ours: ours.age(index),
        theirs: theirs.age(b.indexes[at] ?? 0),
      });
    });
  }
  const fault = findOrderMismatch(pairs);
  if (fault === undefined) return undefined;
  const [earlier, later] = fault;
  const places = `at step ${earlier.step} and step ${later.step}`;
  return `${formatSteps(taken.slice(0, later.step + 1))}\nIndexes ${places}: Consul ${earlier.theirs} and ${later.theirs}, Kvorum ${earlier.ours} and ${later.ours}`;
}

function formatSteps(taken: readonly string[]): string {
  const from = Math.max(0, taken.length - STEPS_SHOWN);
  return taken
    .slice(from)
    .map((step, at) => `[${from + at}] ${step}`)
    .join("\n");
}
