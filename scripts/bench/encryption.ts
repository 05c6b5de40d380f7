import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Cluster } from "../../test/support/cluster.ts";
import { createTempDirectory, removeDirectory } from "../../test/support/processes.ts";
import { PROGRAM } from "../../test/support/programs.ts";
import type { BenchContext } from "./contestants.ts";
import { measureOverhead } from "./overhead.ts";

const CONFIG = { log_level: "err", limits: { http_max_conns_per_client: 1000 } };

/**
 * Measures the write overhead of encryption at rest by comparing single servers with and without
 * `data_key_file`.
 */
export async function benchEncryption(bench: BenchContext): Promise<void> {
  const program = bench.contestants[0]?.program ?? PROGRAM;
  const directory = createTempDirectory("encryption");
  const keyFile = join(directory, "key");
  writeFileSync(keyFile, randomBytes(32).toString("base64"));
  try {
    for (let round = 0; round < bench.rounds; round++) {
      await using plain = await Cluster.form({ servers: 1, program, config: CONFIG });
      await using encrypted = await Cluster.form({
        servers: 1,
        program,
        config: { ...CONFIG, data_key_file: keyFile },
      });
      for (const connections of [64, 1]) {
        const job = {
          operation: "put",
          query: "",
          connections,
          valueBytes: 100,
          keys: 10_000,
        } as const;
        await measureOverhead(
          bench,
          `put, ${connections} connection${connections === 1 ? "" : "s"}`,
          [
            { name: "plain", server: await plain.leader(), job },
            { name: "encrypted", server: await encrypted.leader(), job },
          ],
        );
      }
    }
  } finally {
    removeDirectory(directory);
  }
}
