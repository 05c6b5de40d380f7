import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { kvorum, ScriptedAgent } from "./support.ts";

const TEXT = "a=b c?d#é";

describe("an argument that becomes part of a URL path", () => {
  for (const command of [
    "join",
    "force-leave",
    "acl translate-rules -token-accessor",
    "acl auth-method read -name",
    "acl role read -name",
    "acl templated-policy read -name",
    "config read -kind service-defaults -name",
    "config delete -name a -kind",
    "kv get",
    "kv delete",
    "kv history",
    "maint -enable -service",
    "services deregister -id",
    "notify rm",
    "service inspect",
    "node inspect",
    "volume inspect",
  ])
    it(`is encoded by ${command} [slow]`, async () => {
      await using agent = await ScriptedAgent.start([]);
      const { code, err } = await kvorum([...command.split(" "), TEXT], agent);
      assert.equal(code, 1);
      const paths = agent.requests.map(({ request }) => request.replace(/\?.*/, ""));
      assert(
        paths.some((path) => decodeURIComponent(path).includes(TEXT)),
        `${paths} ${err}`,
      );
    });
});
