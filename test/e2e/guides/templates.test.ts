import { it } from "node:test";
import { readCurrentPage } from "./page.ts";
import { followTemplatesGuide } from "./templates.ts";

it("fails no request through the faults of the templates guide", { timeout: 900_000 }, (t) =>
  followTemplatesGuide(t, readCurrentPage),
);
