import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { COMMAND_NUMBERS } from "../../src/server/state/command-codec.ts";
import { COMMANDS } from "../../src/server/state/commands.ts";
import { textOf } from "./files.ts";

const LEDGER = "test/architecture/command-numbers.txt";

describe("the numbers of commands in the log", () => {
  const inCode = [...COMMAND_NUMBERS].map(([number, name]) => `${number} ${name}`);
  const everGiven = textOf(LEDGER)
    .split("\n")
    .filter((line) => /^\d/.test(line));

  it("are never taken back nor given a second meaning", () => {
    assert.deepEqual(
      everGiven.filter((line) => !inCode.includes(line)),
      [],
    );
  });

  it(`are noted down in ${LEDGER} as soon as they are given`, () => {
    assert.deepEqual(
      inCode.filter((line) => !everGiven.includes(line)),
      [],
    );
  });

  it("are each given once, and leave the bit free that says a command may be left out", () => {
    assert.equal(COMMAND_NUMBERS.size, Object.keys(COMMANDS).length + 2, "the store applies two commands itself");
    assert([...COMMAND_NUMBERS.keys()].every((number) => number >= 1 && (number & 0x7f) !== 0 && number <= 0xff));
  });
});
