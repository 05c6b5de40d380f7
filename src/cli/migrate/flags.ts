import { LOSS_KINDS } from "../../model/index.ts";
import type { FlagSpec } from "../flags.ts";

/** The flags that decide whether a cutover is refused. Its rehearsal takes them too. */
export const CUTOVER_LIMIT_FLAGS: readonly FlagSpec[] = [
  {
    name: "accept-loss",
    kind: "strings",
    help: `Accepts losses of these kinds, separated by commas: ${LOSS_KINDS.join(", ")}.`,
  },
  {
    name: "max-pause",
    kind: "duration",
    help: "The longest time to hold requests. Defaults to 10s. Half of the shortest session TTL applies if it is less.",
  },
];
