import assert from "node:assert/strict";
import { it } from "node:test";
import { raiseReadFloors } from "../../../../src/server/index.ts";

it("a server that changes its role keeps the higher of each read floor and its applied index", () => {
  const at = (index: number) => ({ index, epoch: "e1" });
  const floors = new Map([
    ["kv", at(5)],
    ["catalog", at(20)],
  ]);
  const raised = Object.fromEntries(raiseReadFloors(floors, at(10)));
  assert.deepEqual(raised, { kv: at(10), catalog: at(20) });
  assert.deepEqual(raiseReadFloors(undefined, at(10)).get("kv"), at(10));
});
