import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import type { ClusterOverview } from "../../../../src/model/index.ts";
import { PROGRAM } from "../../../support/programs.ts";
import type { ServerProcess } from "../../../support/server-process.ts";
import { until } from "../../../support/until.ts";

/** Runs a command against a server. Returns its output, followed by a line such as `exit 0`. */
export function runCommand(
  server: ServerProcess,
  args: readonly string[],
  program: string = PROGRAM,
): Promise<string> {
  const env = { ...process.env, CONSUL_HTTP_ADDR: `${server.address}:8500` };
  return new Promise((resolve) => {
    execFile(program, args, { env }, (error, stdout, stderr) =>
      resolve(`${stdout}${stderr}exit ${error === null ? 0 : error.code}`),
    );
  });
}

/** Waits until the messages of the backup problems, with one on each line, match a pattern. */
export async function waitForBackupProblems(server: ServerProcess, pattern: RegExp): Promise<void> {
  await until(
    `the backup problems match ${pattern}`,
    async () => {
      const { Problems } = (await server.api.json(
        "GET",
        "/v1/internal/ui/overview",
      )) as ClusterOverview;
      const messages = Problems.filter(({ Code }) => Code === "backup-failing").map(
        ({ Message }) => Message,
      );
      assert.match(messages.join("\n"), pattern);
      return true;
    },
    undefined,
    250,
  );
}
