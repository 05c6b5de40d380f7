import { isJsonObject, writeJson } from "../../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../../api-flags.ts";
import { asking, refused } from "../../asking.ts";
import type { Command } from "../../command.ts";
import { readTextArgument, secretOf } from "../../input.ts";
import { API } from "./rows.ts";
import { OUTPUT_FLAGS, printRow } from "./shown.ts";
import { TOKEN } from "./token.ts";

export const bootstrap: Command = {
  usage: "acl bootstrap [options]",
  help: `Creates the first token, which may do everything. It works once.

    $ kvorum acl bootstrap`,
  api: API,
  flags: OUTPUT_FLAGS,
  run: (flags, terminal) =>
    asking({ flags, terminal, fault: "Failed ACL bootstrapping" }, async (client) => {
      const token = await client.json("PUT", "/v1/acl/bootstrap");
      if (isJsonObject(token)) printRow(token, TOKEN.shown, { flags, terminal });
      return 0;
    }),
};

const KINDS = new Set(["default", "agent", "master", "agent_master", "replication"]);

export const setAgentToken: Command = {
  usage: "acl set-agent-token [options] TYPE TOKEN",
  help: `Sets one of an agent's own tokens, until its next start or, with acl.enable_token_persistence, for good. TYPE is default (for requests
without a token), agent (for what the agent does by itself), master (to look after the agent while no server is there) or replication. TOKEN may be @FILE, or - for standard input.

    $ kvorum acl set-agent-token agent 741a244f-e09d-fbad-5cb4-8336d1863d3f
    $ kvorum acl set-agent-token agent @agent.token`,
  api: API,
  async run(flags, terminal) {
    const [kind = "", token] = flags.rest;
    if (kind === "" && token === undefined) return refused(terminal, "Error! Missing TYPE and TOKEN arguments");
    if (token === undefined) return refused(terminal, "Error! Missing TOKEN argument");
    if (!KINDS.has(kind)) return refused(terminal, "Unknown token type");
    return asking({ flags, terminal, fault: "Failed to set ACL token" }, async (client) => {
      await client.ask("PUT", `/v1/agent/token/${kind === "master" ? "agent_master" : kind}`, { body: writeJson({ Token: await secretOf(token, terminal) }) });
      terminal.print(`ACL token ${JSON.stringify(kind)} set successfully`);
      return 0;
    });
  },
};

export const translateRules: Command = {
  usage: "acl translate-rules [options] RULES",
  help: `Turns rules as they were before Consul 1.4 into those of today. RULES is a text, @FILE, or - for standard input.

    $ kvorum acl translate-rules @old.hcl`,
  api: API,
  flags: [
    { name: "token-accessor", kind: "bool", help: "RULES is the AccessorID of a token whose rules are meant." },
    { name: "token-secret", kind: "bool", help: "RULES is such a token itself." },
  ],
  async run(flags, terminal) {
    const [given] = flags.rest;
    if (given === undefined) return refused(terminal, "Missing required argument: RULES");
    return asking({ flags, terminal, fault: "Failed to translate rules" }, async (client) => {
      const byToken = flags.bool("token-accessor") || flags.bool("token-secret");
      const answer = byToken
        ? await client.ask("GET", `/v1/acl/rules/translate/${flags.bool("token-secret") ? await accessorOf(given) : given}`)
        : await client.ask("POST", "/v1/acl/rules/translate", { body: await readTextArgument(given, terminal) });
      terminal.print(answer.body.toString("utf8"));
      return 0;

      async function accessorOf(secret: string): Promise<string> {
        const token = await client.json("GET", "/v1/acl/token/self", { query: { token: secret } });
        return isJsonObject(token) ? String(token["AccessorID"]) : "";
      }
    });
  },
};

export const login: Command = {
  usage: "login -method NAME -bearer-token-file FILE -token-sink-file FILE [options]",
  help: `Gets a token for what an auth method recognises, and writes it to a file.

    $ kvorum login -method staff -bearer-token-file staff.jwt -token-sink-file ~/.kvorum-token`,
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    { name: "bearer-token-file", kind: "string", help: "File with what the method looks at." },
    { name: "meta", kind: "strings", value: "value", help: "A pair key=value to describe the token by. May be given several times." },
    { name: "method", kind: "string", help: "Name of the auth method." },
    { name: "token-sink-file", kind: "string", help: "File to write the token to; its owner alone may read it." },
  ],
  async run(flags, terminal) {
    for (const name of ["method", "token-sink-file", "bearer-token-file"]) {
      if (flags.string(name) === "") return refused(terminal, `Missing required '-${name}' flag`);
    }
    return asking({ flags, terminal, fault: "Error logging in" }, async (client) => {
      const bearer = (await readTextArgument(`@${flags.string("bearer-token-file")}`, terminal)).trim();
      const meta = Object.fromEntries(flags.strings("meta").map((pair) => [pair.split("=")[0] ?? "", pair.slice(pair.indexOf("=") + 1)]));
      const token = await client.json("POST", "/v1/acl/login", { body: writeJson({ AuthMethod: flags.string("method"), BearerToken: bearer, Meta: meta }) });
      const { writePrivate } = await import("./sink.ts");
      await writePrivate(flags.string("token-sink-file"), isJsonObject(token) ? String(token["SecretID"]) : "");
      return 0;
    });
  },
};

export const logout: Command = {
  usage: "logout [options]",
  help: `Removes the token that the request carries, which a login made.

    $ kvorum logout -token-file ~/.kvorum-token`,
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  run: (flags, terminal) =>
    asking({ flags, terminal, fault: "Error destroying token" }, async (client) => {
      await client.ask("POST", "/v1/acl/logout");
      return 0;
    }),
};
