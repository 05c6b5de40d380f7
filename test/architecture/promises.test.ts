import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RPC_METHODS } from "../../src/model/index.ts";
import { FEATURES } from "../sim/world/features.ts";
import { planAllPairs, planSample } from "../sim/world/promises/chains.ts";
import { ENDINGS } from "../sim/world/promises/endings.ts";
import { DOWNGRADE, UPGRADE } from "../sim/world/promises/events/upgrades.ts";
import { EVENTS, listEvents } from "../sim/world/promises/events.ts";
import { KINDS } from "../sim/world/promises/kinds.ts";
import { METHODS_WITHOUT_PROMISE } from "../sim/world/promises/methods.ts";
import { PROMISES } from "../sim/world/promises/promises.ts";
import { listProjectFiles, readProjectFile } from "./files.ts";

describe("the table of promises", () => {
  const promised = new Set<string>(PROMISES.flatMap(({ methods }) => methods));
  const excepted = METHODS_WITHOUT_PROMISE.flatMap(({ methods }): readonly string[] => methods);
  const writing = Object.entries(RPC_METHODS).flatMap(([name, { isReadOnly }]) =>
    isReadOnly ? [] : name,
  );

  it("has a promise for each writing RPC method, or a reason why it needs none", () => {
    const missing = writing.filter((name) => !promised.has(name) && !excepted.includes(name));
    assert.deepEqual(missing, [], `Add a promise for ${missing}, as test/sim/README.md describes`);
  });

  it("excepts only writing methods that no promise makes", () => {
    const needless = excepted.filter((name) => promised.has(name) || !writing.includes(name));
    assert.deepEqual(needless, []);
  });

  it("names existing features and tests for the excepted methods", () => {
    const known = [...FEATURES.map(({ name }) => name), ...listProjectFiles()];
    const named = METHODS_WITHOUT_PROMISE.flatMap(({ feature, test }) => feature ?? test ?? []);
    assert.deepEqual(
      named.filter((name) => !known.includes(name)),
      [],
    );
  });

  it("claims methods only for promises that some run makes", () => {
    for (const { name, methods, prepare, appliesTo = () => true } of PROMISES) {
      assert.ok(KINDS.some(appliesTo), `No kind of cluster makes "${name}"`);
      assert.ok(prepare !== undefined || methods.length === 0, `"${name}" is never prepared`);
    }
  });

  it("lets an event end a promise only under a sentence of the manual", () => {
    for (const [name, { page, sentence, events }] of Object.entries(ENDINGS)) {
      const text = readProjectFile(`docs/${page}`).replace(/\s+/g, " ");
      assert.ok(text.includes(sentence), `docs/${page} no longer says: ${sentence}`);
      for (const event of events)
        assert.ok(
          EVENTS.some((each) => each.name === event),
          `"${name}" names "${event}"`,
        );
    }
  });

  it("plans every ordered pair of events in each kind of cluster", () => {
    for (const kind of KINDS) {
      const names = listEvents(kind).map(({ name }) => name);
      const planned = planAllPairs(kind, 1).flatMap(({ events }) =>
        events.slice(1).map((event, at) => `${events[at]} ${event}`),
      );
      const all = names.flatMap((first) => names.map((second) => `${first} ${second}`));
      // An upgrade that is final can be neither repeated nor taken back.
      const impossible = [`${UPGRADE} ${DOWNGRADE}`, `${UPGRADE} ${UPGRADE}`];
      assert.deepEqual(new Set(all.filter((pair) => !planned.includes(pair))), new Set(impossible));
    }
  });

  it("samples every event and every kind of cluster", () => {
    const chains = planSample(1).filter(({ events }) => events.length > 0);
    const events = KINDS.flatMap(listEvents).map(({ name }) => name);
    assert.deepEqual(new Set(chains.flatMap((chain) => chain.events)), new Set(events));
    assert.deepEqual(
      new Set(chains.map(({ kind }) => kind)),
      new Set(KINDS.map(({ name }) => name)),
    );
  });
});
