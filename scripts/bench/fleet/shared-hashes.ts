// Replaces the platform for `HeldList` in the fleet's bundle, so that a shared row is hashed once.
import { hashRow as hashEachTime } from "../../../src/lib/platform/index.ts";
import { memoizeByObject } from "../../../src/lib/util/memoize.ts";

export { getListVersion } from "../../../src/lib/platform/index.ts";

export const hashRow = memoizeByObject((row: object) => hashEachTime(row));
