import { readFile, writeFile } from "node:fs/promises";
import {
  type CertificateUsage,
  createAgentCa,
  issueAgentCertificate,
} from "../../lib/pki/index.ts";
import { realClock } from "../../lib/platform/index.ts";
import { getErrorMessage } from "../../lib/util/errors.ts";
import { toFileError } from "../../lib/util/file-error.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand } from "../command-helpers.ts";
import type { FlagSet } from "../flags.ts";
import { readTextFile } from "../input.ts";

const DOMAIN_FLAG = {
  name: "domain",
  kind: "string",
  value: "name",
  help: "Domain of the cluster. Defaults to consul.",
} as const;

const CA_VALIDITY_DAYS = 5 * 365;
const CERTIFICATE_DAYS = 365;

export const caCreateCommand: Command = {
  usage: "tls ca create [options]",
  writes: true,
  help: "Creates a CA for a cluster's agents. Writes the certificate that every agent trusts to DOMAIN-agent-ca.pem, and the signing key, which must be kept secret, to DOMAIN-agent-ca-key.pem.",
  flags: [
    {
      name: "additional-name-constraint",
      kind: "strings",
      value: "name",
      help: "Also allows the CA to sign for this DNS name and its subdomains. Requires -name-constraint. May be specified multiple times.",
    },
    {
      name: "days",
      kind: "int",
      value: "number",
      help: "Validity period of the CA in days. Defaults to 1825.",
    },
    DOMAIN_FLAG,
    {
      name: "name-constraint",
      kind: "bool",
      help: "Restricts the CA to localhost, the domain and any additional name constraints.",
    },
  ],
  async run(flags, terminal) {
    const domain = flags.string("domain", "consul");
    const [certFile, keyFile] = [`${domain}-agent-ca.pem`, `${domain}-agent-ca-key.pem`];
    for (const file of [certFile, keyFile]) {
      if (await fileExists(file)) return failCommand(terminal, `${file} already exists.`);
    }
    const permittedDomains = flags.bool("name-constraint")
      ? [domain, "localhost", ...flags.strings("additional-name-constraint")]
      : [];
    const { certificate, key } = await createAgentCa({
      days: flags.int("days", CA_VALIDITY_DAYS),
      now: realClock.wall(),
      permittedDomains,
    });
    await save(terminal, certFile, certificate, 0o644);
    await save(terminal, keyFile, key, 0o600);
    return 0;
  },
};

const WARNING = `==> WARNING: Server Certificates grants authority to become a
    server and access all state in the cluster including root keys
    and all ACL tokens. Do not distribute them to production hosts
    that are not server nodes. Store them as securely as CA keys.`;

/** Extended key usages for each type of certificate. */
const KEY_USAGES: Readonly<Record<"server" | "client" | "cli", readonly CertificateUsage[]>> = {
  server: ["server", "client"],
  client: ["client", "server"],
  cli: [],
};

export const certCreateCommand: Command = {
  usage: "tls cert create [options]",
  writes: true,
  help: "Creates a certificate and key for a server, a client agent or the CLI in the current directory.",
  flags: [
    {
      name: "additional-dnsname",
      kind: "strings",
      mayBeEmpty: true,
      value: "name",
      help: "Additional DNS name for the certificate. May be specified multiple times.",
    },
    {
      name: "additional-ipaddress",
      kind: "strings",
      mayBeEmpty: true,
      value: "ip",
      help: "Additional IP address for the certificate. May be specified multiple times.",
    },
    {
      name: "ca",
      kind: "string",
      value: "file",
      help: "Path to the CA certificate. Defaults to DOMAIN-agent-ca.pem.",
    },
    { name: "cli", kind: "bool", help: "Creates a CLI certificate." },
    { name: "client", kind: "bool", help: "Creates a client agent certificate." },
    {
      name: "days",
      kind: "int",
      value: "number",
      help: "Validity period of the certificate in days. Defaults to 365.",
    },
    { name: "dc", kind: "string", value: "name", help: "Datacenter. Defaults to dc1." },
    DOMAIN_FLAG,
    {
      name: "key",
      kind: "string",
      value: "file",
      help: "Path to the CA's private key. Defaults to DOMAIN-agent-ca-key.pem.",
    },
    {
      name: "node",
      kind: "string",
      mayBeEmpty: true,
      value: "name",
      help: "Adds NODE.server.DATACENTER.DOMAIN to the certificate. Requires -server.",
    },
    { name: "server", kind: "bool", help: "Creates a server certificate." },
  ],
  async run(flags, terminal) {
    const kinds = (["server", "client", "cli"] as const).filter((kind) => flags.bool(kind));
    const [kind] = kinds;
    if (kind === undefined || kinds.length > 1)
      return failCommand(terminal, "Please provide either -server, -client, or -cli");
    if (flags.string("node") !== "" && kind !== "server")
      return failCommand(terminal, "-node requires -server");
    const domain = flags.string("domain", "consul");
    const datacenterDomain = `${flags.string("dc", "dc1")}.${domain}`;
    const name = await findUnusedName(`${flags.string("dc", "dc1")}-${kind}-${domain}`);
    const [caFile, caKeyFile] = [
      flags.string("ca", `${domain}-agent-ca.pem`),
      flags.string("key", `${domain}-agent-ca-key.pem`),
    ];
    let step = "reading CA";
    try {
      const caCertificate = await readTextFile(caFile);
      step = "reading CA key";
      const ca = { certificate: caCertificate, key: await readTextFile(caKeyFile) };
      step = "creating the certificate";
      if (kind === "server") terminal.print(WARNING);
      terminal.print(`==> Using ${caFile} and ${caKeyFile}`);
      const { certificate, key } = await issueAgentCertificate(ca, {
        commonName: `${kind}.${datacenterDomain}`,
        dnsNames: [
          ...readNames(flags, "additional-dnsname"),
          ...getNodeDnsNames(flags, datacenterDomain),
          `${kind}.${datacenterDomain}`,
          "localhost",
        ],
        ipAddresses: [
          ...readNames(flags, "additional-ipaddress"),
          ...(kind === "cli" ? [] : ["127.0.0.1"]),
        ],
        usages: KEY_USAGES[kind],
        days: flags.int("days", CERTIFICATE_DAYS),
        now: realClock.wall(),
      });
      await save(terminal, `${name}.pem`, certificate, 0o644);
      await save(terminal, `${name}-key.pem`, key, 0o600);
      return 0;
    } catch (error) {
      return failCommand(terminal, `Error ${step}: ${getErrorMessage(error)}`);
    }
  },
};

/** Returns the values of a repeatable flag without the empty ones, as Consul does. */
function readNames(flags: FlagSet, flag: string): readonly string[] {
  return flags
    .strings(flag)
    .map((name) => name.trim())
    .filter((name) => name !== "");
}

function getNodeDnsNames(flags: FlagSet, datacenterDomain: string): readonly string[] {
  const node = flags.string("node");
  return node === "" ? [] : [`${node}.server.${datacenterDomain}`];
}

/** Returns the prefix with the lowest numeric suffix that no certificate or key file uses. */
async function findUnusedName(prefix: string): Promise<string> {
  for (let number = 0; ; number++) {
    const name = `${prefix}-${number}`;
    if (!(await fileExists(`${name}.pem`)) && !(await fileExists(`${name}-key.pem`))) return name;
  }
}

async function fileExists(file: string): Promise<boolean> {
  return readFile(file).then(
    () => true,
    (error: NodeJS.ErrnoException) => error.code !== "ENOENT",
  );
}

async function save(
  terminal: Terminal,
  file: string,
  content: string,
  mode: number,
): Promise<void> {
  try {
    await writeFile(file, content, { mode, flag: "wx" });
  } catch (error) {
    throw toFileError(error, "open", file);
  }
  terminal.print(`==> Saved ${file}`);
}
