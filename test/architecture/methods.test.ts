import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getMethodFlow, RPC_METHODS } from "../../src/model/index.ts";
import { listProjectFiles, readProjectFile } from "./files.ts";

const NAMES = Object.keys(RPC_METHODS);
const FAMILY = `(?:${[...new Set(NAMES.map((name) => name.split(".")[0]))].join("|")})`;
const NAME = `"(?:${NAMES.join("|").replaceAll(".", "\\.")})"`;

const LIST = new RegExp(`\\[\\s*${NAME}\\s*,|[(=]\\s*\\[${NAME}\\]|${NAME}: (?:true|false|\\d|")`);
const PREFIX = new RegExp(
  `"${FAMILY}\\."|[(|^]${FAMILY}\\)?\\\\\\.|[mM]ethod\\.(?:startsWith|endsWith|split|indexOf)\\(`,
);
const COMPARISON = new RegExp(`(?:[=!]==|case) (${NAME})`, "g");

/** The code that implements a step of one method, and so needs its request or response type. */
const METHOD_SPECIFIC_STEPS = [
  'access.ts "Txn.Apply"',
  'access.ts "Txn.Read"',
  'gated-backend.ts "Status.WriteMark"',
  'peer-authorization.ts "Swarm.Admit"',
  'peer-authorization.ts "Swarm.Assignments"',
  'peer-authorization.ts "Swarm.Report"',
  'readers.ts "Health.Instances"',
  'removal-notifier.ts "Catalog.Deregister"',
  'removal-notifier.ts "Txn.Apply"',
  'dispatcher.ts "Query.Execute"',
];

describe("the RPC method table", () => {
  const sources = listProjectFiles()
    .filter((path) => /^src\/.*\.ts$/.test(path))
    .map((path) => ({ path, text: readProjectFile(path) }));
  const findFiles = (pattern: RegExp): readonly string[] =>
    sources.filter(({ text }) => pattern.test(text)).map(({ path }) => path);

  it("is the only list that classifies methods", () => {
    for (const list of ['Set([\n"KV.Get",', 'Set(["KV.Get"])', '{ "KV.Get": true }'])
      assert.match(list, LIST);
    assert.deepEqual(findFiles(LIST), []);
  });

  it("leaves no decision to the prefix of a name", () => {
    for (const test of ['name.startsWith("KV.")', "/^(KV|Txn)\\./", 'method.split(".")'])
      assert.match(test, PREFIX);
    assert.deepEqual(findFiles(PREFIX), []);
  });

  it("leaves only the known comparisons with a method's name", () => {
    const found = sources.flatMap(({ path, text }) =>
      [...text.matchAll(COMPARISON)].map(([, name]) => `${path.split("/").at(-1)} ${name}`),
    );
    const unknown = found.filter((step) => !METHOD_SPECIFIC_STEPS.includes(step));
    assert.deepEqual(unknown, []);
  });

  it("has no misspelled or contradictory properties", () => {
    const known = Object.keys(RPC_METHODS["Project.List"]);
    for (const [name, method] of Object.entries(RPC_METHODS)) {
      for (const key of Object.keys(method)) assert.ok(known.includes(key), `${name}: ${key}`);
      const readsState = method.by === "state";
      assert.equal(method.flow === "list", readsState && method.pages !== undefined, name);
      if (readsState) assert.notEqual(method.readFloor, undefined, name);
      if (method.orchestrator !== "none") assert.equal(method.by, "leader", name);
    }
  });

  it("queues Engine API lists, but not inspections or writes", () => {
    const getFlow = (method: string, path: string) =>
      getMethodFlow("Swarm.Request", { request: { method, path } });
    assert.equal(getFlow("GET", "/tasks"), "computed");
    assert.equal(getFlow("GET", "/swarm/rebalance"), "computed");
    assert.equal(getFlow("GET", "/tasks/a"), "exempt");
    assert.equal(getFlow("POST", "/swarm/rebalance"), "exempt");
  });
});
