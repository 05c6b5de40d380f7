import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import {
  type Exchange,
  entry,
  kvorum,
  type Outcome,
  type RunOptions,
  ScriptedAgent,
} from "./support.ts";

/** Runs a command against a scripted agent, and checks that it sent every expected request. */
async function runWithAgent(
  script: readonly Exchange[],
  argv: readonly string[],
  options: RunOptions = {},
): Promise<Outcome> {
  await using agent = await ScriptedAgent.start(script);
  const outcome = await kvorum(argv, { ...options, env: { ...agent.env, ...options.env } });
  assert.deepEqual(agent.pendingRequests, [], outcome.err);
  return outcome;
}

function list(...entries: readonly Record<string, unknown>[]): string {
  return JSON.stringify(entries);
}

describe("kv get", () => {
  it("prints the raw value followed by a newline", async () => {
    const outcome = await runWithAgent(
      [{ request: "GET /v1/kv/a/b", answer: list(entry("a/b", "one\ntwo")) }],
      ["kv", "get", "a/b"],
    );
    assert.deepEqual(outcome, { code: 0, out: "one\ntwo\n", err: "" });
  });

  it("prints all metadata with -detailed, including flags above 2^53", async () => {
    const response = `[{"LockIndex":2,"Key":"a","Flags":18446744073709551615,"Value":"MQ==","Session":"s-1","CreateIndex":7,"ModifyIndex":9}]`;
    const { out } = await runWithAgent(
      [{ request: "GET /v1/kv/a?expiry=", answer: response }],
      ["kv", "get", "-detailed", "a"],
    );
    assert.equal(
      out,
      `CreateIndex      7\nFlags            18446744073709551615\nKey              a\nLockIndex        2\nModifyIndex      9\nSession          s-1\nValue            1\n`,
    );
  });

  it("lists keys with their values, including empty values", async () => {
    const response = list(entry("a", "1"), entry("b", null));
    assert.equal(
      (
        await runWithAgent(
          [{ request: "GET /v1/kv/?recurse=", answer: response }],
          ["kv", "get", "-recurse"],
        )
      ).out,
      "a:1\nb:\n",
    );
    assert.equal(
      (
        await runWithAgent(
          [{ request: "GET /v1/kv/?recurse=", answer: response }],
          ["kv", "get", "-recurse", "-base64"],
        )
      ).out,
      "a:MQ==\nb:\n",
    );
  });

  it("lists names up to a separator", async () => {
    const run = (argv: readonly string[], request: string): Promise<Outcome> =>
      runWithAgent([{ request, answer: '["a/","b"]' }], ["kv", "get", "-keys", ...argv]);
    assert.equal((await run([], "GET /v1/kv/?keys=&separator=%2F")).out, "a/\nb\n");
    assert.equal((await run(["-separator="], "GET /v1/kv/?keys=")).out, "a/\nb\n");
    assert.equal(
      (await run(["-separator", "-", "x"], "GET /v1/kv/x?keys=&separator=-")).out,
      "a/\nb\n",
    );
  });

  it("sends token, datacenter and stale", async () => {
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/kv/a?dc=two&stale=", answer: list(entry("a", "1")) },
    ]);
    const { code } = await kvorum(
      ["kv", "get", "-http-addr", `http://${agent.address}`, "-datacenter=two", "-stale", "a"],
      {
        env: { CONSUL_HTTP_TOKEN: "secret" },
      },
    );
    assert.equal(code, 0);
    assert.equal(agent.requests[0]?.headers["x-consul-token"], "secret");
  });

  it("prefers KVORUM_ variables to CONSUL_ variables", async () => {
    await using agent = await ScriptedAgent.start([
      { request: "GET /v1/kv/a", answer: list(entry("a", "1")) },
    ]);
    const { code } = await kvorum(["kv", "get", "a"], {
      env: { CONSUL_HTTP_ADDR: "127.0.0.1:1", KVORUM_HTTP_ADDR: agent.address },
    });
    assert.equal(code, 0);
  });

  it("connects over a Unix socket", async () => {
    const directory = createTempDirectory("unix");
    try {
      const path = join(directory, "s");
      await using agent = await ScriptedAgent.start(
        [{ request: "GET /v1/kv/a", answer: list(entry("a", "1")) }],
        path,
      );
      assert.equal(
        (await kvorum(["kv", "get", "a"], { env: { CONSUL_HTTP_ADDR: `unix://${path}` } })).out,
        "1\n",
      );
      assert.deepEqual(agent.pendingRequests, []);
    } finally {
      removeDirectory(directory);
    }
  });

  it("fails for a missing key or an error status", async () => {
    assert.deepEqual(
      await runWithAgent([{ request: "GET /v1/kv/a", status: 404 }], ["kv", "get", "a"]),
      { code: 1, out: "", err: "Error! No key exists at: a\n" },
    );
    const { err } = await runWithAgent(
      [{ request: "GET /v1/kv/a", status: 500, answer: "No cluster leader" }],
      ["kv", "get", "a"],
    );
    assert.equal(
      err,
      "Error querying Consul agent: Unexpected response code: 500 (No cluster leader)\n",
    );
  });

  it("reports a refused connection", async () => {
    const { code, err } = await kvorum(["kv", "get", "a"], {
      env: { CONSUL_HTTP_ADDR: "127.0.0.1:1" },
    });
    assert.equal(code, 1);
    assert.equal(
      err,
      'Error querying Consul agent: Get "http://127.0.0.1:1/v1/kv/a": dial tcp 127.0.0.1:1: connect: connection refused\n' +
        'No agent is running at http://127.0.0.1:1. Start one with "sudo systemctl start kvorum" or "kvorum agent -dev", or set its address with -http-addr or KVORUM_HTTP_ADDR.\n',
    );
  });

  it("uses HTTPS when configured", async () => {
    const { code, err } = await kvorum(["kv", "get", "a"], {
      env: { CONSUL_HTTP_ADDR: "https://127.0.0.1:1" },
    });
    assert.equal(code, 1);
    assert.match(
      err,
      /Get "https:\/\/127\.0\.0\.1:1\/v1\/kv\/a": dial tcp 127\.0\.0\.1:1: connect: connection refused/,
    );
    assert.match(
      (
        await kvorum(["kv", "get", "a"], {
          env: { CONSUL_HTTP_ADDR: "127.0.0.1:1", CONSUL_HTTP_SSL: "true" },
        })
      ).err,
      /Get "https:/,
    );
    assert.match(
      (await kvorum(["kv", "get", "-ca-file=nope", "a"])).err,
      /Error loading CA File: open nope: no such file or directory/,
    );
    assert.match(
      (await kvorum(["kv", "get", "-client-cert=x", "a"])).err,
      /both client cert and client key must be provided/,
    );
  });
});

describe("kv put", () => {
  it("writes values from arguments, standard input, files and base64", async () => {
    const directory = createTempDirectory("put");
    try {
      writeFileSync(join(directory, "f"), "from file");
      const put = (body: string, argv: readonly string[], options?: RunOptions): Promise<Outcome> =>
        runWithAgent(
          [{ request: "PUT /v1/kv/k", body, answer: "true" }],
          ["kv", "put", ...argv],
          options,
        );
      assert.deepEqual(await put("text", ["k", "text"]), {
        code: 0,
        out: "Success! Data written to: k\n",
        err: "",
      });
      await put("", ["k"]);
      await put("typed", ["k", "-"], { input: "typed" });
      await put("from file", ["k", `@${join(directory, "f")}`]);
      await put("hello", ["-base64", "k", "aGVsbG8="]);
    } finally {
      removeDirectory(directory);
    }
  });

  it("sends flags and conditions, and prints a specific message for each result", async () => {
    const put = (request: string, response: string, argv: readonly string[]): Promise<Outcome> =>
      runWithAgent([{ request, answer: response }], ["kv", "put", ...argv, "k", "v"]);
    await put("PUT /v1/kv/k?flags=18446744073709551615", "true", ["-flags=18446744073709551615"]);
    assert.equal(
      (await put("PUT /v1/kv/k?cas=5", "true", ["-cas", "-modify-index=5"])).out,
      "Success! Data written to: k\n",
    );
    assert.equal(
      (await put("PUT /v1/kv/k?cas=5", "false", ["-cas", "-modify-index=5"])).err,
      "Error! Did not write to k: CAS failed\n",
    );
    assert.equal(
      (await put("PUT /v1/kv/k?acquire=s", "true", ["-acquire", "-session=s"])).out,
      "Success! Lock acquired on: k\n",
    );
    assert.equal(
      (await put("PUT /v1/kv/k?acquire=s", "false", ["-acquire", "-session=s"])).err,
      "Error! Did not acquire lock\n",
    );
    assert.equal(
      (await put("PUT /v1/kv/k?release=s", "true", ["-release", "-session=s"])).out,
      "Success! Lock released on: k\n",
    );
    assert.equal(
      (await put("PUT /v1/kv/k?release=s", "false", ["-release", "-session=s"])).err,
      "Error! Did not release lock\n",
    );
  });

  it("fails if the agent would ignore a lifetime", async () => {
    const script = [{ request: "PUT /v1/expiry/kv/k?expires-after=5s", status: 404 }];
    const { code, err } = await runWithAgent(script, ["kv", "put", "-expires-after=5s", "k"]);
    assert.equal(code, 1);
    assert.match(err, /does not support keys that expire/);
  });

  it("percent-encodes special characters in the key", async () => {
    await runWithAgent(
      [{ request: "PUT /v1/kv/%C3%A4%20%3F%25%23/b/", answer: "true" }],
      ["kv", "put", "ä ?%#/b/", "v"],
    );
  });

  const refused: readonly (readonly [argv: readonly string[], err: string])[] = [
    [[], "Error! Missing KEY argument\n"],
    [
      ["a", "b", "c"],
      "Error! Too many arguments (expected 1 or 2, got 3)\nUnexpected argument at position 3.\n",
    ],
    [["-cas", "a", "b"], "Must specify -modify-index with -cas!\n"],
    [["-acquire", "a", "b"], "Error! Missing -session (required with -acquire and -release)\n"],
    [["/a", "b"], "Error! Failed writing data: Invalid key. Key must not begin with a '/': /a\n"],
    [["a", "@/nosuch"], "Error! Failed to read file: open /nosuch: no such file or directory\n"],
    [
      ["-base64", "a", "???"],
      "Error! Cannot base 64 decode data: illegal base64 data at input byte 0\n",
    ],
  ];
  for (const [argv, err] of refused) {
    it(`rejects ${JSON.stringify(argv)} without sending a request`, async () =>
      assert.deepEqual(await kvorum(["kv", "put", ...argv]), { code: 1, out: "", err }));
  }
});

describe("kv delete", () => {
  it("deletes a key, a prefix, or a key with check-and-set", async () => {
    const remove = (request: string, response: string, argv: readonly string[]): Promise<Outcome> =>
      runWithAgent([{ request, answer: response }], ["kv", "delete", ...argv]);
    assert.equal(
      (await remove("DELETE /v1/kv/k", "true", ["/k"])).out,
      "Success! Deleted key: k\n",
    );
    assert.equal(
      (await remove("DELETE /v1/kv/k/?recurse=", "true", ["-recurse", "k/"])).out,
      "Success! Deleted keys with prefix: k/\n",
    );
    assert.equal(
      (await remove("DELETE /v1/kv/k?cas=3", "true", ["-cas", "-modify-index=3", "k"])).out,
      "Success! Deleted key: k\n",
    );
    assert.equal(
      (await remove("DELETE /v1/kv/k?cas=3", "false", ["-cas", "-modify-index=3", "k"])).err,
      "Error! Did not delete key k: CAS failed\n",
    );
  });

  const refused: readonly (readonly [argv: readonly string[], err: string])[] = [
    [[], "Error! Missing KEY argument\n"],
    [["a", "b"], 'Too many arguments (expected 1, got 2)\nUnexpected argument "b".\n'],
    [["-cas", "a"], "Must specify -modify-index with -cas!\n"],
    [["-modify-index=4", "a"], "Cannot specify -modify-index without -cas!\n"],
    [["-cas", "-recurse", "-modify-index=4", "a"], "Cannot specify both -cas and -recurse!\n"],
  ];
  for (const [argv, err] of refused) {
    it(`rejects ${JSON.stringify(argv)}`, async () =>
      assert.deepEqual(await kvorum(["kv", "delete", ...argv]), { code: 1, out: "", err }));
  }
});

describe("kv export and import", () => {
  const exported = `[\n\t{\n\t\t"key": "d/",\n\t\t"flags": 0,\n\t\t"value": ""\n\t},\n\t{\n\t\t"key": "d/x\\u0026",\n\t\t"flags": 18446744073709551615,\n\t\t"value": "MQ=="\n\t}\n]\n`;

  it("exports entries, including directory keys, in Consul's import format", async () => {
    const access = { request: "GET /v1/changes/access?prefix=d", answer: "{}" };
    const response = `[{"Key":"d/","Flags":0,"Value":null},{"Key":"d/x&","Flags":18446744073709551615,"Value":"MQ=="}]`;
    assert.equal(
      (
        await runWithAgent(
          [{ request: "GET /v1/kv/d?expiry=&recurse=", answer: response }, access],
          ["kv", "export", "/d"],
        )
      ).out,
      exported,
    );
    assert.equal(
      (
        await runWithAgent(
          [{ request: "GET /v1/kv/d?expiry=&recurse=", status: 404 }, access],
          ["kv", "export", "d"],
        )
      ).out,
      "[]\n",
    );
  });

  it("reports which keys were written when an import fails", async () => {
    const input = JSON.stringify(Array.from({ length: 67 }, (_, at) => ({ key: `k${at}` })));
    const txn = { request: "PUT /v1/txn" };
    const start = [
      { request: "PUT /v1/kv/k0?cas=9007199254740991", answer: "false" },
      { request: "GET /v1/kv/?expiry=&recurse=", status: 404 },
      { request: "PUT /v1/kv-history/restore/?change=ID", status: 404 },
      txn,
    ];
    const run = (...rest: readonly Exchange[]) =>
      runWithAgent([...start, ...rest], ["kv", "import", input]);
    const denied = await run(
      { ...txn, status: 409 },
      { request: "PUT /v1/kv/k64?cas=0", answer: "true" },
      { request: "PUT /v1/kv/k65?cas=0", status: 403 },
    );
    assert.match(denied.out, /Imported: k64\n$/);
    assert.match(denied.err, /for key k65: .*\nImported the first 65 of 67 keys.\n/);
    const unknown = await run({ ...txn, status: 500 });
    assert.match(unknown.err, /first 64 of 67 keys. The next 3 may have been written/);
    assert.deepEqual([denied.code, unknown.code], [1, 1]);
  });

  it("skips a key that another client gives a different value during an import", async () => {
    for (const [value, code] of [
      ["1", 0],
      ["2", 2],
    ] as const) {
      const script = [
        { request: "PUT /v1/kv/a?cas=9007199254740991", answer: "false" },
        { request: "GET /v1/kv/a?expiry=", status: 404 },
        { request: "PUT /v1/kv-history/restore/?change=ID", status: 403 },
        { request: "PUT /v1/kv/a?cas=0", answer: "false" },
        { request: "GET /v1/kv/a?expiry=", answer: list(entry("a", value)) },
      ];
      const outcome = await runWithAgent(script, ["kv", "import", '[{"key":"a","value":"MQ=="}]']);
      assert.equal(outcome.code, code);
    }
  });

  it("imports exported entries", async () => {
    const script = [
      {
        request: "PUT /v1/kv/d/x%26?cas=9007199254740991&flags=18446744073709551615",
        answer: "false",
      },
      { request: "GET /v1/kv/d/?expiry=", answer: list(entry("d/", "old")) },
      { request: "GET /v1/kv/d/x%26?expiry=", status: 404 },
      { request: "PUT /v1/kv-history/restore/d/?change=ID", status: 404 },
      {
        request: "PUT /v1/txn",
        body: '[{"KV":{"Verb":"cas","Key":"d/","Value":"","Flags":0,"Index":9}},{"KV":{"Verb":"cas","Key":"d/x\\u0026","Value":"MQ==","Flags":18446744073709551615,"Index":0}}]',
      },
    ];
    assert.equal(
      (await runWithAgent(script, ["kv", "import", "-"], { input: exported })).out,
      "Imported: d/\nImported: d/x&\n",
    );
  });

  const refused: readonly (readonly [argv: readonly string[], err: string])[] = [
    [[], "Error! Missing DATA argument\n"],
    [
      ["a", "b"],
      "Error! Too many arguments (expected 1, got 2)\nUnexpected argument at position 2.\n",
    ],
    [["{"], "Cannot unmarshal data: unexpected end of JSON input\n"],
    [
      ['{"a":1}'],
      'Cannot unmarshal data: json: cannot unmarshal object into Go value of type []*impexp.Entry\nExpected [{"key": "a", "value": "BASE64"}], optionally with "flags" and "expiresAfter". For plain names and values, use kv apply\n',
    ],
    [
      ['[{"key":5}]'],
      "Cannot unmarshal data: json: cannot unmarshal number into Go struct field Entry.key of type string\n",
    ],
    [
      ['[{"key":"z","value":"???"}]'],
      "Error base 64 decoding value for key z: illegal base64 data at input byte 0\n",
    ],
    [["@nosuch"], "Error! Failed to read file: open nosuch: no such file or directory\n"],
  ];
  for (const [argv, err] of refused)
    it(`rejects ${JSON.stringify(argv)}`, async () =>
      assert.deepEqual(await kvorum(["kv", "import", ...argv]), { code: 1, out: "", err }));

  it("suggests @FILE when DATA is the name of a file", async () => {
    const directory = createTempDirectory("import");
    const file = join(directory, "kv.json");
    writeFileSync(file, exported);
    const { code, err } = await kvorum(["kv", "import", file]);
    assert.equal(code, 1);
    assert.match(
      err,
      new RegExp(
        `^Cannot unmarshal data: .*\\nDATA is the JSON itself. To read the file, write @${file}\\n$`,
      ),
    );
    removeDirectory(directory);
  });
});
