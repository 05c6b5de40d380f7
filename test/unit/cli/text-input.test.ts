import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { createTempDirectory } from "../../support/processes.ts";
import { TEXT_ENCODINGS } from "../../support/text-encodings.ts";
import { type Exchange, kvorum, ScriptedAgent } from "./support.ts";

const directory = createTempDirectory("text-input");

const SERVICE_JSON = '{\n"service": {"name": "web", "tags": ["café"]}}\n';
const SERVICE_HCL = 'service {\n name = "web", tags = ["café"]\n}\n';
const REGISTER = "PUT /v1/agent/service/register";

/** In `args`, FILE stands for the path. The content is also passed on standard input. */
const COMMANDS = [
  {
    args: "kv import @FILE",
    name: "kv.json",
    text: '[\n{"key": "café", "value": "MQ=="}]\n',
    request: "PUT /v1/kv/caf%C3%A9?cas=9007199254740991",
  },
  {
    args: "kv import -",
    name: "kv.json",
    text: '[\n{"key": "café", "value": "MQ=="}]\n',
    request: "PUT /v1/kv/caf%C3%A9?cas=9007199254740991",
  },
  { args: "services register FILE", name: "web.json", text: SERVICE_JSON, request: REGISTER },
  { args: "services register FILE", name: "web.HCL", text: SERVICE_HCL, request: REGISTER },
  { args: "services register FILE", name: "web.conf", text: SERVICE_JSON, request: REGISTER },
  { args: "services register -", name: "web.hcl", text: SERVICE_HCL, request: REGISTER },
  {
    args: "acl policy create -name p -rules @FILE",
    name: "p.hcl",
    text: '\nkey "café" {\n policy = "read"\n}\n',
    request: "PUT /v1/acl/policy",
  },
  {
    args: "acl translate-rules @FILE",
    name: "p.hcl",
    text: '\nkey "café" {\n policy = "read"\n}\n',
    request: "POST /v1/acl/rules/translate",
  },
  {
    args: "acl auth-method create -name m -type jwt -config @FILE",
    name: "m.json",
    text: '{\n"BoundIssuer": "café"}',
    request: "PUT /v1/acl/auth-method",
  },
  {
    args: "acl set-agent-token agent @FILE",
    name: "token",
    text: "\ncafé\n",
    request: "PUT /v1/agent/token/agent",
  },
  { args: "kv put -token-file FILE a b", name: "token", text: "\ncafé\n", request: "PUT /v1/kv/a" },
];

async function run(args: string, name: string, content: Buffer, script: readonly Exchange[] = []) {
  const path = join(directory, name);
  writeFileSync(path, content);
  await using agent = await ScriptedAgent.start(script);
  const outcome = await kvorum(args.replace("FILE", path).split(" "), {
    env: agent.env,
    input: content,
  });
  return {
    ...outcome,
    requests: agent.requests.map(({ request, body, headers }) => [
      request,
      body,
      headers["x-consul-token"],
    ]),
  };
}

describe("commands that read a text file", () => {
  for (const { args, name, text, request } of COMMANDS) {
    const script = [{ request, answer: request.includes("/kv/") ? "true" : "{}" }];

    it(`${args} sends the same request regardless of the text encoding of ${name}`, async () => {
      const expected = await run(args, name, Buffer.from(text), script);
      assert.equal(expected.requests[0]?.[0], request, expected.err);
      for (const [encoding, encode] of Object.entries(TEXT_ENCODINGS))
        assert.deepEqual(await run(args, name, encode(text), script), expected, encoding);
    });

    it(`${args} rejects ${name} in Latin-1 and names the line`, async () => {
      const { code, err, requests } = await run(args, name, Buffer.from(text, "latin1"));
      assert.deepEqual([code, requests], [1, []]);
      assert.match(err, /is not valid UTF-8 at line 2, column \d+ \(it may be Latin-1/);
    });
  }

  it("accepts a configuration file in every supported encoding", async () => {
    const text = `# café\ndata_dir = "${directory}"\nbind_addr = "127.0.0.1"\n`;
    for (const encode of Object.values(TEXT_ENCODINGS)) {
      assert.equal(
        (await run("validate FILE", "agent.HCL", encode(text))).out,
        "Configuration is valid!\n",
      );
    }
  });

  it("reports the file, line and column of a JSON syntax error", async () => {
    const { err } = await run(
      "validate FILE",
      "agent.json",
      Buffer.from('{\n  "server": true,\n}'),
    );
    assert.match(err, /agent\.json: invalid character '}' .* at line 3, column 1/);
  });

  it("stores the value of a key byte for byte", async () => {
    const { requests } = await run("kv put a @FILE", "value", Buffer.from("\ufeffa\r\n"), [
      { request: "PUT /v1/kv/a", answer: "true" },
    ]);
    assert.equal(requests[0]?.[1], "\ufeffa\r\n");
  });
});
