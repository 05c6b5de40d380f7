import assert from "node:assert/strict";
import { it } from "node:test";
import { PrefixTree } from "../../../../src/model/acl/compiled-policy.ts";
import { SimRandom } from "../../../sim/engine/random.ts";

it("PrefixTree finds the same longest prefix as a linear search", () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = new SimRandom(seed);
    const word = (): string =>
      Array.from({ length: random.int(7) }, () => random.pick(["a", "b", "/"])).join("");
    const prefixes = Array.from({ length: random.int(30) }, word);
    const tree = new PrefixTree<string>();
    for (const prefix of prefixes) tree.set(prefix, prefix);
    prefixes.sort((a, b) => b.length - a.length);
    for (const name of [...prefixes, ...Array.from({ length: 50 }, word)])
      assert.equal(
        tree.findLongestPrefix(name),
        prefixes.find((prefix) => name.startsWith(prefix)),
        `seed ${seed}, name "${name}"`,
      );
  }
});
