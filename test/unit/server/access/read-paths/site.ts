// The data of two teams. Every object has its team's name in its own name, so a search of a
// response for that name finds a leak, whatever the response's format.
import { json } from "../../../api/consul/acl-agent.ts";

export const TEAMS = ["amber", "cobalt"] as const;
export type Team = (typeof TEAMS)[number];

export const getOtherTeam = (team: Team): Team => (team === "amber" ? "cobalt" : "amber");

/** Returns rules that allow reading everything that has a name, except the other team's objects. */
function buildRules(team: Team): string {
  const other = getOtherTeam(team);
  const resources = ["key", "node", "service", "session", "query", "event"];
  return [
    ...resources.map((resource) => `${resource}_prefix "" { policy = "read" }`),
    ...resources.map((resource) => `${resource}_prefix "${other}" { policy = "deny" }`),
    ...["recent/", "kept/"].flatMap((prefix) => [
      // Past values need write access.
      `key_prefix "${prefix}é-${team}/" { policy = "write" }`,
      `key "${prefix}tree/${team}" { policy = "write" }`,
      `key_prefix "${prefix}é-${other}/" { policy = "deny" }`,
      `key "${prefix}tree/${other}" { policy = "deny" }`,
    ]),
  ].join("\n");
}

/** The ways in which a token's permissions can change. */
export const EDITS = ["policy", "role", "token"] as const;

export interface Reader {
  readonly secret: string;
  /** Gives the token the other team's permissions in place of its own. */
  switchTeam(edit: (typeof EDITS)[number]): Promise<void>;
}

export async function createReader(team: Team): Promise<Reader> {
  const createPolicy = (of: Team) =>
    json("PUT acl/policy", { Name: crypto.randomUUID(), Rules: buildRules(of) });
  const [own, other] = [await createPolicy(team), await createPolicy(getOtherTeam(team))];
  const { Name } = own;
  const role = await json("PUT acl/role", { Name, Policies: [{ Name }] });
  const { AccessorID, SecretID } = await json("PUT acl/token", { Roles: [{ Name }] });
  const Policies = [{ ID: other.ID }];
  const edits = {
    policy: () => json(`PUT acl/policy/${own.ID}`, { Name, Rules: other.Rules }),
    role: () => json(`PUT acl/role/${role.ID}`, { Name, Policies }),
    token: () => json(`PUT acl/token/${AccessorID}`, { Policies }),
  };
  return { secret: SecretID, switchTeam: (edit) => edits[edit]() };
}

export class Site {
  /** The IDs that paths refer to, such as `amber:session`. */
  readonly #ids = new Map<string, string>();
  #round = 0;

  /** Replaces `{team}`, `{session}` and `{query}` with the name and IDs of a team. */
  expand(text: string, team: Team): string {
    return text.replace(/\{(\w+)\}/g, (_, name) => this.#ids.get(`${team}:${name}`) ?? team);
  }

  async create(): Promise<void> {
    await json("PUT kv-history/rule/kept/");
    for (const team of TEAMS) {
      const Name = `${team}-local`;
      const Check = { CheckID: Name, TTL: "1h", Status: "passing" };
      await json("PUT agent/service/register", { Name, Check });
      await json(`PUT agent/check/warn/${Name}?note=${team}`);
      await json(`PUT event/fire/${team}`);
      const query = await json("POST query", { Name: team, Service: { Service: "web" } });
      this.#ids.set(`${team}:query`, query.ID);
    }
    await this.change();
    for (const Node of TEAMS) {
      const Coord = { Vec: Array(8).fill(0), Error: 1, Adjustment: 0, Height: 0.001 };
      await json("PUT coordinate/update", { Node, Coord });
    }
  }

  /** Creates, updates and deletes keys and catalog entries of both teams. */
  async change(): Promise<void> {
    const round = `${++this.#round}`;
    for (const prefix of ["recent/", "kept/"]) {
      for (const team of TEAMS) {
        const own = `${prefix}é-${team}`;
        for (const name of ["a", round, "gone", "dir/x"])
          await json(`PUT kv/${own}/${name}`, round);
        await json(`DELETE kv/${own}/gone`);
        await json(`DELETE kv/${own}/dir/?recurse`);
        await json(`PUT kv/${prefix}tree/${team}`, round);
      }
      await json(`DELETE kv/${prefix}tree/?recurse`);
    }
    for (const team of TEAMS) {
      await json(`PUT kv/${team}?expires-after=1h`, round);
      await this.#register(team, "web", round);
      await json("PUT catalog/deregister", { Node: team, ServiceID: "web" });
      // One instance is hidden only by its node, and one only by its service.
      await this.#register(team, "web", round);
      await this.#register("shared", team, round);
      await json("PUT config", { Kind: "service-defaults", Name: team, Meta: { round } });
      const session = await json("PUT session/create", { Node: team, Checks: [], NodeChecks: [] });
      this.#ids.set(`${team}:session`, session.ID);
    }
  }

  #register(Node: string, Service: string, round: string): Promise<unknown> {
    return json("PUT catalog/register", {
      Node,
      Address: "192.0.2.1",
      NodeMeta: { round },
      Service: { Service, Tags: [`r${round}`], Connect: { Native: true } },
      Check: { Name: Service, ServiceID: Service, Status: "warning", Output: round },
    });
  }
}
