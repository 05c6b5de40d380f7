import { readFile, writeFile } from "node:fs/promises";
import { type CertificateUsage, createAgentAuthority, issueAgentCertificate } from "../../lib/pki/index.ts";
import { realClock } from "../../lib/platform/index.ts";
import { messageOf } from "../../lib/util/errors.ts";
import { fileError } from "../../lib/util/file-error.ts";
import type { Command, Terminal } from "../command.ts";
import type { Flags } from "../flags.ts";
import { readText } from "../input.ts";

const AUTHORITY_DAYS = 5 * 365;
const CERTIFICATE_DAYS = 365;

export const caCreate: Command = {
  usage: "tls ca create [options]",
  help: "Makes a certificate authority for the agents of a cluster: DOMAIN-agent-ca.pem, which every agent trusts, and DOMAIN-agent-ca-key.pem, which signs and stays secret.",
  flags: [
    {
      name: "additional-name-constraint",
      kind: "strings",
      value: "name",
      help: "Also sign for this DNS name and all below it. Only with -name-constraint. May be given several times.",
    },
    { name: "days", kind: "int", value: "number", help: "Days that the authority is valid for. Default 1825." },
    { name: "domain", kind: "string", value: "name", help: "Domain of the cluster. Default consul." },
    { name: "name-constraint", kind: "bool", help: "Sign for localhost, the domain and additional names alone." },
  ],
  async run(flags, terminal) {
    const domain = flags.string("domain", "consul");
    const [certFile, keyFile] = [`${domain}-agent-ca.pem`, `${domain}-agent-ca-key.pem`];
    for (const file of [certFile, keyFile]) {
      if (await isThere(file)) return refused(terminal, `${file} already exists.`);
    }
    const onlyFor = flags.bool("name-constraint") ? [domain, "localhost", ...flags.strings("additional-name-constraint")] : [];
    const { certificate, key } = await createAgentAuthority({ days: flags.int("days", AUTHORITY_DAYS), now: realClock.wall(), onlyFor });
    await save(terminal, certFile, certificate, 0o644);
    await save(terminal, keyFile, key, 0o600);
    return 0;
  },
};

const WARNING = `==> WARNING: Server Certificates grants authority to become a
    server and access all state in the cluster including root keys
    and all ACL tokens. Do not distribute them to production hosts
    that are not server nodes. Store them as securely as CA keys.`;

/** What each kind of certificate may be used for. */
const KINDS: Readonly<Record<"server" | "client" | "cli", readonly CertificateUsage[]>> = {
  server: ["server", "client"],
  client: ["client", "server"],
  cli: [],
};

export const certCreate: Command = {
  usage: "tls cert create [options]",
  help: "Makes a certificate for a server, a client agent or the command line, and its key, in the current folder.",
  flags: [
    { name: "additional-dnsname", kind: "strings", value: "name", help: "Another DNS name that the certificate is valid for. May be given several times." },
    { name: "additional-ipaddress", kind: "strings", value: "ip", help: "Another IP address that the certificate is valid for. May be given several times." },
    { name: "ca", kind: "string", value: "file", help: "Certificate of the authority. Default DOMAIN-agent-ca.pem." },
    { name: "cli", kind: "bool", help: "Make a certificate for the command line." },
    { name: "client", kind: "bool", help: "Make a certificate for a client agent." },
    { name: "days", kind: "int", value: "number", help: "Days that the certificate is valid for. Default 365." },
    { name: "dc", kind: "string", value: "name", help: "Datacenter. Default dc1." },
    { name: "domain", kind: "string", value: "name", help: "Domain of the cluster. Default consul." },
    { name: "key", kind: "string", value: "file", help: "Key of the authority. Default DOMAIN-agent-ca-key.pem." },
    { name: "node", kind: "string", value: "name", help: "With -server: also valid for NODE.server.DATACENTER.DOMAIN." },
    { name: "server", kind: "bool", help: "Make a certificate for a server." },
  ],
  async run(flags, terminal) {
    const kinds = (["server", "client", "cli"] as const).filter((kind) => flags.bool(kind));
    const [kind] = kinds;
    if (kind === undefined || kinds.length > 1) return refused(terminal, "Please provide either -server, -client, or -cli");
    if (flags.string("node") !== "" && kind !== "server") return refused(terminal, "-node requires -server");
    const domain = flags.string("domain", "consul");
    const place = `${flags.string("dc", "dc1")}.${domain}`;
    const name = await freeName(`${flags.string("dc", "dc1")}-${kind}-${domain}`);
    const [caFile, caKeyFile] = [flags.string("ca", `${domain}-agent-ca.pem`), flags.string("key", `${domain}-agent-ca-key.pem`)];
    if (kind === "server") terminal.error(WARNING);
    try {
      const authority = { certificate: await readText(caFile), key: await readText(caKeyFile) };
      terminal.print(`==> Using ${caFile} and ${caKeyFile}`);
      const { certificate, key } = await issueAgentCertificate(authority, {
        commonName: `${kind}.${place}`,
        dnsNames: [...flags.strings("additional-dnsname"), ...nodeName(flags, place), `${kind}.${place}`, "localhost"],
        ipAddresses: kind === "cli" ? [] : [...flags.strings("additional-ipaddress"), "127.0.0.1"],
        usages: KINDS[kind],
        days: flags.int("days", CERTIFICATE_DAYS),
        now: realClock.wall(),
      });
      await save(terminal, `${name}.pem`, certificate, 0o644);
      await save(terminal, `${name}-key.pem`, key, 0o600);
      return 0;
    } catch (error) {
      return refused(terminal, `Error creating the certificate: ${messageOf(error)}`);
    }
  },
};

function nodeName(flags: Flags, place: string): readonly string[] {
  const node = flags.string("node");
  return node === "" ? [] : [`${node}.server.${place}`];
}

/** The first number that no certificate has yet. */
async function freeName(prefix: string): Promise<string> {
  for (let number = 0; ; number++) {
    const name = `${prefix}-${number}`;
    if (!(await isThere(`${name}.pem`)) && !(await isThere(`${name}-key.pem`))) return name;
  }
}

async function isThere(file: string): Promise<boolean> {
  return readFile(file).then(
    () => true,
    (error: NodeJS.ErrnoException) => error.code !== "ENOENT",
  );
}

async function save(terminal: Terminal, file: string, content: string, mode: number): Promise<void> {
  try {
    await writeFile(file, content, { mode, flag: "wx" });
  } catch (error) {
    throw fileError(error, "open", file);
  }
  terminal.print(`==> Saved ${file}`);
}

function refused(terminal: Terminal, why: string): number {
  terminal.error(why);
  return 1;
}
