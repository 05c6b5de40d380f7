import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { findCurrentProgram } from "../../support/programs.ts";
import { sleep, until, untilSucceeds } from "../../support/until.ts";
import type { PostgresCluster } from "./postgres-cluster.ts";

/** Updates the standard tables, and prints the transaction's ID once it has been acknowledged. */
const SCRIPT = `\\set id random(1, 1000000000000000)
\\set aid random(1, 100000)
begin;
update pgbench_branches set bbalance = bbalance + 1;
update pgbench_tellers set tbalance = tbalance + 1 where tid = 1;
update pgbench_accounts set abalance = abalance + 1 where aid = :aid;
insert into pgbench_history (delta, filler) values (1, :id);
commit;
\\set id debug(:id)
`;

/** Runs pgbench through the manager's port 5432, and starts it again whenever it is disconnected. */
export class Pgbench implements AsyncDisposable {
  readonly acknowledged: string[] = [];
  readonly #cluster: PostgresCluster;
  readonly #done: Promise<void>;
  #isStopped = false;

  static async start(cluster: PostgresCluster): Promise<Pgbench> {
    await untilSucceeds("the tables exist", () => runPgbench(cluster, "-iq"));
    return new Pgbench(cluster);
  }

  private constructor(cluster: PostgresCluster) {
    this.#cluster = cluster;
    this.#done = this.#run();
  }

  /** Waits until the database answers, and more transactions have been acknowledged. */
  async waitForWrites(): Promise<void> {
    await untilSucceeds("the database answers", () => this.#cluster.query("select 1"));
    const count = this.acknowledged.length;
    await until("the database takes writes", () => this.acknowledged.length > count, 120_000);
  }

  /** Returns the acknowledged transactions that the database lacks. */
  async listLost(): Promise<readonly string[]> {
    const expected = [...this.acknowledged];
    const rows = await this.#cluster.query("select trim(filler) from pgbench_history");
    const stored = new Set(rows.split("\n"));
    return expected.filter((id) => !stored.has(id));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#done;
  }

  async #run(): Promise<void> {
    const path = join(this.#cluster.directory, "pgbench.sql");
    writeFileSync(path, SCRIPT);
    for (; !this.#isStopped; await sleep(50)) {
      const run = runPgbench(this.#cluster, "-n", "-c2", "-R30", "-T3", "-f", path);
      const { stderr } = await run.catch((error: { stderr: string }) => error);
      this.acknowledged.push(...(stderr.match(/(?<=: int )\d+(?=\n)/g) ?? []));
    }
  }
}

function runPgbench({ manager }: PostgresCluster, ...flags: string[]): Promise<{ stderr: string }> {
  const program = join(dirname(findCurrentProgram("postgres") ?? ""), "pgbench");
  const server = `host=${manager.address} user=postgres connect_timeout=3`;
  return promisify(execFile)(program, [...flags, server], { timeout: 30_000 });
}
