import { it } from "node:test";
import { readCurrentPage } from "./page.ts";
import { followProductionGuide } from "./store-production.ts";

it(
  "fails no request through the production guide's rotations and restarts",
  {
    timeout: 900_000,
  },
  (t) => followProductionGuide(t, readCurrentPage),
);
