import assert from "node:assert/strict";
import { it } from "node:test";
import { listNodeNotes } from "../../../src/server/overview/node-notes.ts";

it("reports a failed agent, but not the old name of a renamed agent", () => {
  const pool = [
    { name: "old", id: "1", status: "failed" },
    { name: "new", id: "1", status: "alive" },
    { name: "lost", id: "2", status: "failed" },
  ];
  const members = { members: () => pool, getContactError: () => new Error("EOF") };
  const notes = listNodeNotes({ members } as never, () => true);
  assert.deepEqual(
    notes.map(({ Name }) => Name),
    ["lost"],
  );
});
