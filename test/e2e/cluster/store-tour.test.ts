import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { it } from "node:test";
import { promisify } from "node:util";
import { ROOT } from "../../architecture/files.ts";
import { freeLoopback } from "../../support/addresses.ts";

it("the tour of the store completes on three servers and a client agent", async () => {
  const network = await freeLoopback();
  const args = ["--import", "tsx", "examples/store-tour/main.ts", network];
  const options = { cwd: ROOT, timeout: 600_000 };
  const { stdout } = await promisify(execFile)(process.execPath, args, options);
  const results = stdout
    .replace(/[\da-f-]{36}(.*) at \S+Z/, "ACCESSOR$1 at TIME")
    .split("\n")
    .filter((line) => /^\w/.test(line));
  assert.deepEqual(results, [
    "The mirror has 100000 keys",
    "The mirror is exact after the leader was killed",
    "The mirror is exact after its agent restarted",
    "app/offer has expired, and left the mirror",
    "The token ACCESSOR deleted app/2/ at TIME",
    "The mirror is exact after app/2/ was restored",
    "The mirror listed its keys again 0 times",
    `After ${network}.6 closed its port, DNS answers ${network}.5`,
    `Without servers, DNS answers ${network}.5`,
  ]);
});
