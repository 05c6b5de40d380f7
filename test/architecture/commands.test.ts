import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { COMMAND_TYPES_BY_NUMBER } from "../../src/server/state/command-codec.ts";
import { STATE_MACHINE_COMMANDS } from "../../src/server/state/commands.ts";
import { readProjectFile } from "./files.ts";

const LEDGER = "test/architecture/command-numbers.txt";

describe("Raft log command numbers", () => {
  const inCode = [...COMMAND_TYPES_BY_NUMBER].map(([number, name]) => `${number} ${name}`);
  const recorded = readProjectFile(LEDGER)
    .split("\n")
    .filter((line) => /^\d/.test(line));

  it("are never removed or reused", () => {
    assert.deepEqual(
      recorded.filter((line) => !inCode.includes(line)),
      [],
    );
  });

  it(`are all recorded in ${LEDGER}`, () => {
    assert.deepEqual(
      inCode.filter((line) => !recorded.includes(line)),
      [],
    );
  });

  it("are unique and do not collide with the flag bit for ignorable commands", () => {
    assert.equal(
      COMMAND_TYPES_BY_NUMBER.size,
      Object.keys(STATE_MACHINE_COMMANDS).length + 2,
      "the store applies two commands itself",
    );
    assert(
      [...COMMAND_TYPES_BY_NUMBER.keys()].every(
        (number) => number >= 1 && (number & 0x7f) !== 0 && number <= 0xff,
      ),
    );
  });
});
