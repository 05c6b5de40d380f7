import type { WorldAgent } from "../../interfaces.ts";
import { ALLOWED, DENIED, judgeAccess, judgeRead, unsure } from "../findings.ts";
import type { Decision, Finding } from "../interfaces.ts";
import { hasAcls } from "../kinds.ts";
import { type Backups, MARK_KEY, type StoreContents } from "../site/backups.ts";
import type { Commitment } from "../site/cluster.ts";
import { READER_RULES, SECRET_KEY } from "./revocations.ts";

export const BACKUP_RESTORES: Commitment = {
  name: "a backup restores",
  methods: [],
  endedBy: [],
  vias: ["http"],
  prepare: async ({ backups }) =>
    expectContents(backups, (agent, { mark }) =>
      judgeRead(agent, `kv/${MARK_KEY}?raw`, ({ text }) =>
        text === mark ? undefined : `it is "${text}" instead of "${mark}"`,
      ),
    ),
};

export const ACLS_DESCEND: Commitment = {
  name: "only the tokens of the restored cluster work",
  methods: [],
  endedBy: [],
  vias: ["http"],
  appliesTo: hasAcls,
  async prepare({ backups, tokens }) {
    await tokens.ensure({ secret: backups.witnesses.own, purpose: "witness", rules: READER_RULES });
    return expectContents(backups, async (agent, { acls }) => {
      const findings = Object.entries(backups.witnesses).map(([origin, token]) => {
        const access = { key: SECRET_KEY, token, owner: `the ${origin} cluster's token` };
        return judgeAccess(agent, access, origin === acls ? ALLOWED : DENIED);
      });
      return (await Promise.all(findings)).findLast((finding) => finding !== undefined);
    });
  },
};

/** Judges the store by what the last restore must have left, unless the next one has begun. */
function expectContents(
  backups: Backups,
  judge: (agent: WorldAgent, contents: StoreContents) => Promise<Finding>,
): Decision {
  return {
    async probe(agent) {
      const { contents } = backups;
      const finding = contents && (await judge(agent, contents));
      return contents && contents === backups.contents ? finding : unsure("the store is changing");
    },
  };
}
