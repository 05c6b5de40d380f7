import { describe, it } from "node:test";
import { readCurrentPage } from "./page.ts";
import { DEV_AGENT_PAGES, followTutorial, followWithDevAgent } from "./store.ts";
import { followTeamsGuide } from "./teams.ts";

describe("the manual", { timeout: 600_000 }, () => {
  for (const page of DEV_AGENT_PAGES)
    it(`works as written in ${page}`, (t) => followWithDevAgent(t, readCurrentPage, page));

  it("works as written in the tutorial", (t) => followTutorial(t, readCurrentPage));

  it("works as written in the guide for teams", (t) => followTeamsGuide(t, readCurrentPage));
});
