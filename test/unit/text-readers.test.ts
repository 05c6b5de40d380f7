import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { describe, it } from "node:test";
import { loadTlsOptions } from "../../src/cli/api-flags.ts";
import { readAclFiles } from "../../src/cli/consul/acl/apply/read-files.ts";
import { readContexts } from "../../src/cli/context/store.ts";
import { FlagSet } from "../../src/cli/flags.ts";
import { readTextFile } from "../../src/cli/input.ts";
import { loadTemplate } from "../../src/cli/template/source.ts";
import { loadSettings } from "../../src/cli/tool-config/load.ts";
import { readKeyringFile } from "../../src/cluster/gossip/keyring.ts";
import { readMasterKeys } from "../../src/cluster/storage/encryption/master-key.ts";
import { readPeersFile } from "../../src/cluster/storage/peers-file.ts";
import type { LookupContext } from "../../src/daemon/auto-join/context.ts";
import { loadApiServerAccess } from "../../src/daemon/auto-join/kubeconfig.ts";
import { loadServiceAndCheckDefinitions } from "../../src/daemon/config/index.ts";
import { readIntroToken } from "../../src/daemon/roles/certificates/auto-config.ts";
import { loadCaCertificates } from "../../src/daemon/roles/https.ts";
import { openAclResetFile } from "../../src/daemon/roles/server-settings.ts";
import { Client } from "../../src/index.ts";
import { readCaBundle } from "../../src/lib/aws/environment.ts";
import { type FileSystem, realClock } from "../../src/lib/platform/index.ts";
import { decodeText } from "../../src/lib/util/encoding/text-file.ts";
import { ResticClient } from "../../src/workloads/agent/backup/restic.ts";
import { translateUploadedProject } from "../../src/workloads/api/compose/index.ts";
import { openAcmeSession } from "../../src/workloads/orchestrator/acme/client.ts";
import { listProjectFiles, readProjectFile } from "../architecture/files.ts";
import { createTempDirectory } from "../support/processes.ts";
import { TEXT_ENCODINGS } from "../support/text-encodings.ts";
import { app, getContainer } from "./workloads/api/compose/support.ts";

const directory = createTempDirectory("text-readers");
const KEY = Buffer.alloc(32, 1).toString("base64");
const PEM = "\n-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";

/** Returns a value of which the reader under test uses only these fields. */
function asPartial<T>(fields: object): T {
  return fields as T;
}

/** Returns a file system in which each file has the content, except for those in `others`. */
function serve(content: Buffer, others: Readonly<Record<string, string>> = {}): FileSystem {
  return asPartial({ read: async (path: string) => Buffer.from(others[path] ?? content) });
}

function save(name: string, content: Buffer): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

function formatKubeconfig(user: string): string {
  return `# Cluster
current-context: a
contexts: [{ name: a, context: { cluster: a, user: a } }]
clusters: [{ name: a, cluster: { server: "https://cluster.test" } }]
users: [{ name: a, user: { ${user} } }]
`;
}

function readKubeconfig(files: FileSystem): Promise<unknown> {
  return loadApiServerAccess("/config", asPartial<LookupContext>({ files }));
}

async function readSentToken(tokenFile: string): Promise<unknown> {
  let token: unknown;
  await using server = createServer(({ headers }, response) => {
    token = headers["x-consul-token"];
    response.end("true");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  using client = new Client({ address: `127.0.0.1:${port}`, tokenFile });
  await client.kv.put("a", "");
  return token;
}

function readResticVariable(files: FileSystem): Promise<unknown> {
  writeFileSync(join(directory, "restic"), '#!/bin/sh\nprintf %s "$NAME"\n', { mode: 0o755 });
  const restic = new ResticClient({
    repository: directory,
    passwordFile: "",
    environmentFile: "/env",
    cacheDirectory: "",
    env: { PATH: `${directory}:/usr/bin:/bin` },
    platform: { clock: realClock, files },
  });
  return restic.run([], 60_000, new AbortController().signal);
}

async function readAcmeCa(files: FileSystem): Promise<unknown> {
  let trusted: unknown;
  const request = async ({ identity }: { identity: unknown }): Promise<never> => {
    trusted = identity;
    throw new Error("offline");
  };
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const opening = openAcmeSession(
    { clock: realClock, files, web: asPartial({ request }) },
    asPartial({ caFile: "/ca.pem" }),
    privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
    new AbortController().signal,
  );
  await assert.rejects(opening, /offline/);
  return trusted;
}

interface Reader {
  /** The source file that decodes the text. */
  readonly source: string;
  readonly what: string;
  readonly text: string;
  readonly read: (content: Buffer) => Promise<unknown>;
  /** The format ignores comments in another encoding. */
  readonly isLossy?: true;
}

const READERS: readonly Reader[] = [
  {
    source: "src/cli/input.ts",
    what: "a command's input",
    text: "a\nb\n",
    read: (content) => readTextFile(save("input", content)),
  },
  {
    source: "src/cli/template/source.ts",
    what: "a template",
    text: 'café {{ key "a" }}',
    read: (content) =>
      loadTemplate({
        name: save("a.ctmpl", content),
        text: undefined,
        delimiters: { left: "{{", right: "}}" },
        requiresKeys: false,
        deniedFunctions: [],
        hasSandbox: false,
      }),
  },
  {
    source: "src/cli/tool-config/load.ts",
    what: "a configuration file of consul-template",
    text: 'pid_file = "café"\n',
    read: async (content) => {
      const flags = new FlagSet({
        values: new Map([["config", [save("a.hcl", content)]]]),
        rest: [],
      });
      return (await loadSettings("template", flags, {})).get("pid_file");
    },
  },
  {
    source: "src/cli/consul/acl/apply/read-files.ts",
    what: "a directory of ACL rules",
    text: 'key "café" { policy = "read" }\n',
    read(content) {
      mkdirSync(join(directory, "acl"), { recursive: true });
      save("acl/team.hcl", content);
      return readAclFiles(join(directory, "acl"), assert.fail);
    },
  },
  {
    source: "src/cli/api-flags.ts",
    what: "the CLI's CA file",
    text: PEM,
    read: (content) =>
      loadTlsOptions(asPartial({ caFile: save("ca.pem", content), clientCert: "", clientKey: "" })),
    isLossy: true,
  },
  {
    source: "src/cli/context/store.ts",
    what: "saved contexts",
    text: '{"current": "a",\n"contexts": {}}\n',
    read(content) {
      mkdirSync(join(directory, "kvorum"), { recursive: true });
      save("kvorum/contexts.json", content);
      return readContexts({ XDG_CONFIG_HOME: directory });
    },
  },
  {
    source: "src/daemon/config/load.ts",
    what: "HCL that begins with a comment",
    text: '# Web\nservice { name = "café" }\n',
    read: (content) =>
      loadServiceAndCheckDefinitions(["/a.hcl"], {
        kind: async () => "file",
        read: async () => content,
        list: async () => [],
      }),
  },
  {
    source: "src/workloads/api/compose/project/files.ts",
    what: "a project's .env",
    text: "A=café\nB=2\n",
    async read(content) {
      const compose = app("environment: [A=$A, B=$B]");
      const upload = { name: "shop", compose, files: { ".env": content } };
      return getContainer(await translateUploadedProject(upload)).Env;
    },
  },
  {
    source: "src/api/client/token-file.ts",
    what: "the library's tokenFile",
    text: "secret\n",
    read: (content) => readSentToken(save("token", content)),
  },
  {
    source: "src/daemon/auto-join/kubeconfig.ts",
    what: "a kubeconfig",
    text: formatKubeconfig("token: secret"),
    read: (content) => readKubeconfig(serve(content)),
  },
  {
    source: "src/daemon/auto-join/kubeconfig.ts",
    what: "a kubeconfig's tokenFile",
    text: "secret\n",
    read: (content) =>
      readKubeconfig(serve(content, { "/config": formatKubeconfig("tokenFile: t") })),
  },
  {
    source: "src/daemon/auto-join/kubeconfig.ts",
    what: "a kubeconfig's client certificate",
    text: PEM,
    read: (content) =>
      readKubeconfig(
        serve(content, { "/config": formatKubeconfig("client-certificate: c, client-key: k") }),
      ),
    isLossy: true,
  },
  {
    source: "src/workloads/agent/backup/restic.ts",
    what: "backup.environment_file",
    text: "# S3\nNAME=café\n",
    read: (content) => readResticVariable(serve(content)),
  },
  {
    source: "src/workloads/orchestrator/acme/client.ts",
    what: "acme.ca_file",
    text: PEM,
    read: (content) => readAcmeCa(serve(content)),
    isLossy: true,
  },
  {
    source: "src/lib/aws/environment.ts",
    what: "AWS_CA_BUNDLE",
    text: PEM,
    read: (content) => readCaBundle(() => "/ca.pem", serve(content)),
    isLossy: true,
  },
  {
    source: "src/daemon/roles/https.ts",
    what: "the agent's ca_file",
    text: PEM,
    read: (content) => loadCaCertificates(asPartial({ caFile: "/ca.pem" }), serve(content)),
    isLossy: true,
  },
  {
    source: "src/cluster/storage/encryption/master-key.ts",
    what: "data_key_file",
    text: `# Disk\n${KEY}\n`,
    read: (content) => readMasterKeys(serve(content), "/key"),
    isLossy: true,
  },
  {
    source: "src/cluster/gossip/keyring.ts",
    what: "the gossip keyring",
    text: `["${KEY}"]\n`,
    read: (content) => readKeyringFile(serve(content), "/keyring"),
  },
  {
    source: "src/cluster/storage/peers-file.ts",
    what: "peers.json",
    text: '["127.0.0.1:8300"]\n',
    read: (content) => readPeersFile(serve(content), "/data"),
  },
  {
    source: "src/daemon/roles/server-settings.ts",
    what: "acl-bootstrap-reset",
    text: "12\n",
    read: (content) => openAclResetFile(serve(content), "/data").read(),
  },
  {
    source: "src/daemon/roles/certificates/auto-config.ts",
    what: "auto_config.intro_token_file",
    text: "secret\n",
    read: (content) =>
      readIntroToken(
        asPartial({
          config: { autoConfig: { introTokenFile: "/token" } },
          platform: { files: serve(content) },
          env: {},
        }),
      ),
  },
];

/** These decode a request or a stored value rather than a file. Their own tests cover that. */
const OTHER_CALLERS = [
  "src/workloads/api/compose/upload.ts",
  "src/workloads/api/kubernetes/body.ts",
  "src/api/mirror/settings/document.ts",
];

describe("the readers of a user's text file", () => {
  it("are all listed", () => {
    const callers = listProjectFiles().filter(
      (path) =>
        /^src\/.*\.ts$/.test(path) && /^import .*\bdecodeText\b/m.test(readProjectFile(path)),
    );
    const listed = [...READERS.map(({ source }) => source), ...OTHER_CALLERS];
    assert.deepEqual(new Set(callers), new Set(listed));
  });

  for (const { what, text, read, isLossy } of READERS) {
    it(`read ${what} the same in every supported encoding`, async () => {
      const expected = await read(Buffer.from(text));
      assert.ok(expected);
      for (const [encoding, encode] of Object.entries(TEXT_ENCODINGS))
        assert.deepEqual(await read(encode(text)), expected, encoding);
    });

    if (isLossy)
      it(`accept a Latin-1 comment in ${what}`, async () => {
        assert.ok(await read(Buffer.from(`# café\n${text}`, "latin1")));
      });
  }
});

describe("decodeText", () => {
  it("names the position of the first byte that is not UTF-8", () => {
    const content = Buffer.from("a\r\ncafé", "latin1");
    assert.throws(
      () => decodeText(content, "f"),
      /f is not valid UTF-8 at line 2, column 4 .*Latin-1/,
    );
  });

  it("refuses UTF-16 without a byte order mark, and UTF-32", () => {
    const utf32 = Buffer.from("\ufeff\0a\0", "utf16le");
    for (const content of [Buffer.from("a", "utf16le"), utf32])
      for (const lossy of [false, true])
        assert.throws(() => decodeText(content, "f", { lossy }), /UTF-32, or UTF-16 without/);
  });

  it("keeps a replacement character in valid UTF-8", () => {
    for (const mark of ["", "\ufeff"])
      assert.equal(decodeText(Buffer.from(`${mark}a\ufffd\r\n`), "f"), "a\ufffd\n");
  });
});
