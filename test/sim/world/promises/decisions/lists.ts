import { judgeRead } from "../findings.ts";
import type { Commitment } from "../site/cluster.ts";

/** Together, the keys are large enough for a client agent to hold them. */
const SLOTS = 12;
const VALUE = btoa("x".repeat(7_000));

export const WHOLE_LISTS: Commitment = {
  name: "a large list has exactly the rows of one state",
  methods: [],
  endedBy: ["restored data"],
  vias: ["http"],
  async prepare({ site }) {
    const prefix = `lists/${site.nextSerial()}/`;
    const getKey = (step: number): string => `${prefix}${step % SLOTS}`;
    /** Each step stores its number in one slot, and empties the next. */
    const buildStep = (step: number): readonly object[] => [
      { KV: { Verb: "set", Key: getKey(step), Flags: step, Value: VALUE } },
      { KV: { Verb: "delete", Key: getKey(step + 1) } },
    ];
    const listSteps = (last: number): number[] =>
      Array.from({ length: SLOTS - 1 }, (_, back) => last - back);
    let step = SLOTS;
    await site.administer("PUT", "txn", listSteps(step).reverse().flatMap(buildStep));
    return {
      async revise() {
        await site.administer("PUT", "txn", buildStep(++step));
      },
      probe: (agent) =>
        judgeRead(agent, `kv/${prefix}?recurse`, (result) => {
          if (result.status === 404) return "it is missing";
          const rows = result.json<{ Key: string; Flags: number }[]>();
          const last = Math.max(...rows.map(({ Flags }) => Flags));
          const shown = rows.map(({ Key, Flags }) => `${Key}=${Flags}`).join();
          const expected = listSteps(last)
            .toSorted((a, b) => (getKey(a) < getKey(b) ? -1 : 1))
            .map((one) => `${getKey(one)}=${one}`)
            .join();
          return shown === expected ? undefined : `it has ${shown} instead of ${expected}`;
        }),
    };
  },
};
