import assert from "node:assert/strict";
import { before, describe, it } from "node:test";
import { LOG_VERSION, listFieldVersions } from "../../src/model/index.ts";
import {
  COMMAND_TYPES_BY_NUMBER,
  getCommandLogVersion,
} from "../../src/server/state/command-codec.ts";
import { OBJECT_TABLE_NAMES, OBJECT_TABLES } from "../../src/server/state/objects/tables.ts";
import { readProjectFile } from "./files.ts";
import { listFields } from "./stored-fields.ts";

const FIELD_VERSIONS = listFieldVersions("storedFields");

/** Maps the path of each released field to the log version that introduced it. */
const RELEASED: ReadonlyMap<string, number> = new Map(
  readProjectFile("test/architecture/released-fields.txt")
    .split("\n")
    .filter((line) => /^\d/.test(line))
    .map((line) => [line.slice(line.indexOf(" ") + 1), Number.parseInt(line, 10)]),
);
const LAST_RELEASED = Math.max(...RELEASED.values());

const getRoot = (path: string): string => path.slice(0, path.indexOf("/"));
const covers = (parent: string, path: string): boolean =>
  path === parent || path.startsWith(`${parent}.`) || path.startsWith(`${parent}=`);

/**
 * Returns the log version that a field requires. This is the highest version declared for the field
 * itself, its parent fields or its command.
 */
function declaredVersion(path: string): number {
  const ofFields = Object.entries(FIELD_VERSIONS).flatMap(([parent, [since]]) =>
    covers(parent, path) ? [since] : [],
  );
  const command = [...COMMAND_TYPES_BY_NUMBER.values()].find((type) => type === getRoot(path));
  const table = OBJECT_TABLE_NAMES.find((name) => name === getRoot(path));
  return Math.max(
    ...ofFields,
    command === undefined ? 0 : getCommandLogVersion(command),
    table === undefined ? 0 : (OBJECT_TABLES[table].since ?? 1),
  );
}

describe("versions of stored commands and fields [slow]", () => {
  let fields: readonly string[] = [];
  before(() => {
    fields = listFields("StoredTypes");
  });

  it("requires new commands and fields to declare an unreleased log version", () => {
    const undeclared = fields.filter(
      (path) => !RELEASED.has(path) && declaredVersion(path) <= LAST_RELEASED,
    );
    const outermost = undeclared.filter(
      (path) => !undeclared.some((other) => other !== path && covers(other, path)),
    );
    const lines = outermost.map((path) => `  "${path}": "keep" | "omit" | "reject",`);
    assert.equal(
      lines.length,
      0,
      `Add to the storedFields of a feature in src/model/features.ts:\n${lines.join("\n")}`,
    );
  });

  it("keeps every released field, and never makes it depend on a later version", () => {
    const changed = [...RELEASED].filter(
      ([path, version]) => !fields.includes(path) || declaredVersion(path) > version,
    );
    assert.deepEqual(changed, []);
  });

  it("declares only fields that exist, and no version newer than LOG_VERSION", () => {
    assert.deepEqual(
      Object.keys(FIELD_VERSIONS).filter((path) => !fields.includes(path)),
      [],
    );
    assert.deepEqual(
      fields.filter((path) => declaredVersion(path) > LOG_VERSION),
      [],
    );
  });

  it("does not send older servers a command field that they would drop", () => {
    const commands: readonly string[] = [...COMMAND_TYPES_BY_NUMBER.values()];
    const retained = Object.entries(FIELD_VERSIONS).filter(
      ([path, [, policy]]) => policy === "keep" && commands.includes(getRoot(path)),
    );
    assert.deepEqual(retained, []);
  });
});

describe("versions of the fields of RPC requests [slow]", () => {
  const declared = Object.entries(listFieldVersions("rpcFields"));
  const released = new Set(
    readProjectFile("test/architecture/released-rpc-fields.txt")
      .split("\n")
      .filter((line) => /^[^#]/.test(line)),
  );
  let fields: readonly string[] = [];
  before(() => {
    fields = listFields("RequestTypes");
  });

  it("requires a feature for each new field of a released method", () => {
    // An older server refuses a method that it does not know.
    const methods = new Set([...released].map(getRoot));
    // A field that the receiver may ignore needs no new log version.
    const isDeclared = (path: string) =>
      declared.some(([parent, [since, policy]]) => {
        const isNew = since > LAST_RELEASED || (policy === "keep" && !released.has(parent));
        return isNew && covers(parent, path);
      });
    assert.deepEqual(
      fields.filter(
        (path) => methods.has(getRoot(path)) && !released.has(path) && !isDeclared(path),
      ),
      [],
    );
  });

  it("keeps every released field, and declares only fields that exist", () => {
    const paths = [...released, ...declared.map(([path]) => path)];
    assert.deepEqual(
      paths.filter((path) => !fields.includes(path)),
      [],
    );
  });
});
