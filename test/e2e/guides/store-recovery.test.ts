import { it } from "node:test";
import { readCurrentPage } from "./page.ts";
import { followRecoveryGuide } from "./store-recovery.ts";

it(
  "a cluster from `kvorum init` recovers from three incidents as written in the guide",
  {
    timeout: 900_000,
  },
  (t) => followRecoveryGuide(t, readCurrentPage),
);
