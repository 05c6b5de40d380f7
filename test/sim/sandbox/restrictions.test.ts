import assert from "node:assert/strict";
import { it } from "node:test";
import { restrictBuiltin } from "./restrictions.ts";

function load(moduleName: string, name: string, simulated?: object): (text: string) => unknown {
  const onLeak = (leaked: string): never => assert.fail(`leaked ${leaked}`);
  return Reflect.get(restrictBuiltin(moduleName, simulated, onLeak), name);
}

it("reports a call of Node that is neither simulated nor known to be deterministic", () => {
  assert.throws(() => load("crypto", "pbkdf2")(""), /leaked crypto.pbkdf2/);
  assert.throws(() => load("timers", "setTimeout")(""), /leaked timers.setTimeout/);
});

it("runs the simulated and the deterministic functions of a restricted module", () => {
  assert.equal(load("os", "hostname", { hostname: () => "machine" })(""), "machine");
  assert.ok(Buffer.isBuffer(load("zlib", "gzipSync")("")));
});
