import { createPublicKey } from "node:crypto";
import { createPrivateKey } from "../../../../../src/lib/pki/index.ts";
import type { WorldAgent } from "../../interfaces.ts";
import { ISSUER, signJwt } from "../../operations/logins.ts";
import { describeResult } from "../../requests.ts";
import { REPLACED_ACLS } from "../endings.ts";
import { ALLOWED, broken, DENIED, judgeAccess, judgeStatus, unsure } from "../findings.ts";
import type { Finding, Via } from "../interfaces.ts";
import { hasAcls } from "../kinds.ts";
import type { Commitment, OperatedCluster } from "../site/cluster.ts";
import { callAsStranger } from "../site/outsider.ts";
import { TOKEN_TTL_MS } from "../site/site.ts";
import { judgeOperatorAccess, READER_RULES, refuseToken, SECRET_KEY } from "./revocations.ts";

const PUBLIC_KEY = "shop/public/color";
const NARROW_RULES = 'key_prefix "shop/public/" { policy = "read" }';

export const OPERATOR_ADMITTED: Commitment = {
  name: "the operator is never locked out",
  methods: [],
  endedBy: [],
  vias: "either",
  appliesTo: hasAcls,
  prepare: async ({ site, operator }, via) => ({
    async probe(agent, isSettled) {
      const token = site.world.managementToken;
      const result = await agent.http("GET", "/v1/acl/policy/name/global-management");
      if (token !== site.world.managementToken) return unsure("the token is being replaced");
      const finding = judgeStatus("the operator's token", result, { kept: [200], broken: [403] });
      if (finding !== undefined || !isSettled || via === "http") return finding;
      const { code, output } = await operator.runOnce("acl can write acl", { agent });
      return code === 0 ? undefined : unsure(`kvorum acl can: ${output}`);
    },
  }),
};

export const BOOTSTRAP_CLOSED: Commitment = {
  name: "acl bootstrap stays closed",
  methods: ["Acl.Bootstrap"],
  endedBy: [],
  vias: ["http"],
  appliesTo: hasAcls,
  async prepare({ site, operator }) {
    const { code, output } = await operator.runOnce("acl bootstrap", { token: "" });
    if (code === 0) site.fail(BOOTSTRAP_CLOSED.name, `the command prints ${output}`);
    return {
      // Only the leader's own refusal counts, so the probe needs no control.
      async probe(agent) {
        const result = await agent.http("PUT", "/v1/acl/bootstrap", { token: "" });
        if (result.text.includes("ACL bootstrap no longer allowed")) return undefined;
        const text = `a caller without a token gets ${describeResult(result)}`;
        return result.status === 200 ? broken(text) : unsure(text);
      },
    };
  },
};

export const ANONYMOUS_DENIED: Commitment = {
  name: "a caller without a token reads no key",
  methods: [],
  endedBy: [],
  vias: ["http"],
  appliesTo: hasAcls,
  prepare: async ({ site }) => ({
    probe: (agent) =>
      judgeAccess(agent, { key: SECRET_KEY, token: "", owner: "a stranger" }, DENIED),
    control: (agent) => judgeOperatorAccess(site, agent),
  }),
};

export const STRANGERS_REFUSED: Commitment = {
  name: "a machine without a credential is no peer",
  methods: [],
  endedBy: [],
  vias: ["http"],
  prepare: async ({ site }) => ({
    async probe(agent, isSettled) {
      const server = agent.server || !isSettled ? agent : site.pickServer();
      const refusal = await callAsStranger(site, server);
      if (refusal === undefined) return broken(`${server.name} answers its calls`);
      // Only the server's own refusal counts, so the probe needs no control.
      return refusal.message.includes("Refused by") ? undefined : unsure(refusal.message);
    },
  }),
};

export const MEMBERS_ADMITTED: Commitment = {
  name: "an admitted member stays admitted",
  methods: [],
  endedBy: [],
  vias: ["http"],
  prepare: async ({ site }) => ({
    // Each member calls the leader. An error is a breach only if it lasts, as it has many causes.
    async probe(agent, isSettled) {
      const findings = (isSettled ? site.running : [agent]).map(async (member) => {
        const result = await member.http("PUT", "/v1/kv/members?cas=1", { body: member.name });
        return judgeStatus(`a write on ${member.name}`, result, { kept: [200], broken: [] });
      });
      return (await Promise.all(findings)).find((finding) => finding !== undefined);
    },
  }),
};

export const NARROWED_POLICY: Commitment = {
  name: "a narrowed policy stays narrow",
  methods: ["Acl.Write"],
  endedBy: REPLACED_ACLS,
  vias: "either",
  appliesTo: hasAcls,
  async prepare({ site, tokens, operator }, via) {
    const Name = `narrowed-${via}`;
    const token = tokens.getDisposable(Name, READER_RULES);
    await tokens.ensure(token);
    const policy = await site.administer("GET", `acl/policy/name/${Name}`);
    const path = `acl/policy/${policy.json<{ ID: string }>().ID}`;
    await site.administer("PUT", path, { Name, Rules: READER_RULES });
    const holder = { token: token.secret, owner: "its token" };
    return {
      async decide() {
        const cli = ["acl", "policy", "update", "-name", Name, "-rules", NARROW_RULES];
        await operator.send({ cli, http: ["PUT", path, { Name, Rules: NARROW_RULES }] }, via);
      },
      probe: (agent) => judgeAccess(agent, { ...holder, key: SECRET_KEY }, DENIED),
      control: (agent) => judgeAccess(agent, { ...holder, key: PUBLIC_KEY }, ALLOWED),
    };
  },
};

export const LOGGED_OUT: Commitment = {
  name: "a token that has logged out stays revoked",
  methods: ["Acl.Login", "Acl.Logout"],
  endedBy: REPLACED_ACLS,
  vias: "either",
  appliesTo: hasAcls,
  async prepare(cluster, via) {
    const { site, operator } = cluster;
    const token = await logIn(cluster, via);
    return {
      ...refuseToken(cluster, { secret: token, purpose: "a login", rules: "" }),
      async decide() {
        await operator.send({ cli: "logout", http: ["POST", "acl/logout"], token }, via);
        await site.world.scheduler.sleep(TOKEN_TTL_MS);
      },
    };
  },
};

/** Creates an auth method, and returns the secret of a token from it. */
async function logIn({ site, operator }: OperatedCluster, via: Via): Promise<string> {
  const AuthMethod = `ci-${site.nextSerial()}`;
  const key = await createPrivateKey();
  const Config = {
    BoundIssuer: ISSUER,
    BoundAudiences: ["kvorum"],
    JWTValidationPubKeys: [createPublicKey(key).export({ format: "pem", type: "spki" })],
  };
  await site.administer("PUT", "acl/auth-method", { Name: AuthMethod, Type: "jwt", Config });
  await site.administer("PUT", "acl/binding-rule", {
    AuthMethod,
    BindType: "service",
    BindName: "ci",
  });
  const BearerToken = signJwt(key, "kvorum");
  const [source, sink] = [
    operator.writeFile("job.jwt", BearerToken),
    operator.getPath("job.token"),
  ];
  const cli = `login -method ${AuthMethod} -bearer-token-file ${source} -token-sink-file ${sink}`;
  const http = ["POST", "acl/login", { AuthMethod, BearerToken }] as const;
  const output = await operator.send({ cli, http, token: "" }, via);
  return via === "cli" ? operator.readFile(sink).toString().trim() : JSON.parse(output).SecretID;
}

/** The rules of a role's two policies. Each apply moves a denial one way, and a grant the other. */
const MOVED_RULES = [
  'key_prefix "shop/secrets/" { policy = "deny" }',
  'key_prefix "office/" { policy = "read" }',
] as const;
const APPLY_POLL_MS = 0.5;

export const ATOMIC_APPLY: Commitment = {
  name: "acl apply takes effect at one index",
  methods: ["Acl.ApplyPlan"],
  endedBy: REPLACED_ACLS,
  vias: "either",
  appliesTo: hasAcls,
  canBeMade: (site) => site.hasCurrentFormat,
  async prepare(cluster, via) {
    const { site, tokens } = cluster;
    const { secret } = tokens.getDisposable("team", "");
    const holder = { token: secret, owner: "a token of the role" };
    const judge = async (agent: WorldAgent): Promise<Finding> => {
      const [denial, grant] = await Promise.all([
        judgeAccess(agent, { ...holder, key: SECRET_KEY }, DENIED),
        judgeAccess(agent, { ...holder, key: "office/plan" }, ALLOWED),
      ]);
      return denial?.isBroken ? denial : (grant ?? denial);
    };
    await applyRules(cluster, MOVED_RULES, "cli");
    if ((await tokens.findAccessor(secret)) === undefined)
      await site.administer("PUT", "acl/token", { SecretID: secret, Roles: [{ Name: "team" }] });
    let isApplying = true;
    let gap: Finding;
    const applying = applyRules(cluster, MOVED_RULES.toReversed(), via).finally(
      () => (isApplying = false),
    );
    while (isApplying && !gap?.isBroken) {
      gap = await judge(site.world.leader() ?? site.pickServer());
      await site.world.scheduler.sleep(APPLY_POLL_MS);
    }
    await applying;
    const duringApply = gap?.isBroken ? broken(`during an apply, ${gap.text}`) : undefined;
    return { probe: async (agent) => duringApply ?? judge(agent) };
  },
};

/** Gives the two policies of a role these rules. Only the command also creates the three objects. */
async function applyRules(
  { site, operator }: OperatedCluster,
  moved: readonly string[],
  via: Via,
): Promise<void> {
  const policies = ["first", "second"].map((Name, at) => ({
    Name,
    Rules: `${READER_RULES}\n${moved[at]}`,
  }));
  for (const { Name, Rules } of policies) operator.writeFile(`acl/${Name}.hcl`, Rules);
  operator.writeFile("acl/roles.yaml", "roles: { team: { policies: [first, second] } }");
  if (via === "cli") return void (await operator.run(`acl apply -yes ${operator.getPath("acl")}`));
  const stored = (await site.administer("GET", "acl/policies")).json<
    { ID: string; Name: string }[]
  >();
  const changes = policies.map((policy) => {
    const ID = stored.find(({ Name }) => Name === policy.Name)?.ID;
    return { Kind: "policy", Object: { ID, ...policy } };
  });
  await site.administer("PUT", "acl/apply", changes);
}
