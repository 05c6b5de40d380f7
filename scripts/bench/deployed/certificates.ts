import { join } from "node:path";
import { createTempDirectory, removeDirectory } from "../../../test/support/processes.ts";
import { runCommand } from "./workloads.ts";

/** A temporary directory with a CA and the certificates of a datacenter. */
export interface Certificates extends Disposable {
  readonly directory: string;
  readonly ca: string;
}

export async function createCertificates(program: string): Promise<Certificates> {
  const directory = createTempDirectory("deployed");
  for (const command of ["ca create", "cert create -server", "cert create -client"])
    await runCommand(program, ["tls", ...command.split(" ")], { cwd: directory });
  return {
    directory,
    ca: join(directory, "consul-agent-ca.pem"),
    [Symbol.dispose]: () => removeDirectory(directory),
  };
}

/** Returns the paths of a role's certificate and key. */
export function getKeyPair(
  { directory }: Certificates,
  role: "server" | "client",
): { readonly cert: string; readonly key: string } {
  const base = join(directory, `dc1-${role}-consul-0`);
  return { cert: `${base}.pem`, key: `${base}-key.pem` };
}
