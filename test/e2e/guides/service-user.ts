import assert from "node:assert/strict";
import { chmodSync, copyFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT, readProjectFile } from "../../architecture/files.ts";
import { copyProgram, NOBODY } from "../../support/ordinary-user.ts";
import { findCurrentProgram } from "../../support/programs.ts";
import type { Host } from "../docker/host.ts";

const RUNTIME_DIRECTORY = "/run/kvorum";
/** Hides the cgroups from the setup script `$0`, because they belong to the real machine. */
const SETUP = 'mount -t tmpfs tmpfs /sys/fs/cgroup && sh "$0" prepare';

/** Runs agents as `nobody`, with the capabilities and the setup step of the systemd unit. */
export class ServiceUser {
  readonly #installation: string;

  /** Installs Kvorum and restic below `directory`, where the user can read them. */
  constructor(directory: string) {
    this.#installation = join(directory, "kvorum");
    chmodSync(directory, 0o755);
    // Another Node may look for its OpenSSL settings in a directory that only root can read.
    copyProgram(this.#installation, findCurrentProgram("release-node", "node"));
    const restic = findCurrentProgram("restic") ?? assert.fail("restic is missing");
    copyFileSync(restic, join(this.#installation, "bin/restic"));
  }

  /** Prepares a booted host, gives `directories` to the user, and returns the `kvorum` command. */
  async prepare(host: Host, directories: readonly string[]): Promise<readonly string[]> {
    await host.command("mkdir", "-p", RUNTIME_DIRECTORY, ...directories);
    await host.command("chown", "-R", `${NOBODY}:${NOBODY}`, RUNTIME_DIRECTORY, ...directories);
    const script = join(ROOT, "packaging/libexec/host-setup");
    await host.command("unshare", "--mount", "sh", "-c", SETUP, script);
    const unit = readProjectFile("packaging/kvorum.service");
    const names = /^AmbientCapabilities=(.+)$/m.exec(unit)?.[1] ?? assert.fail(unit);
    const capabilities = names.replaceAll("CAP_", "+").replaceAll(" ", ",").toLowerCase();
    return [
      "env",
      `PATH=${this.#installation}/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
      `KVORUM_RUNTIME_DIR=${RUNTIME_DIRECTORY}`,
      ...["setpriv", `--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups"],
      ...[`--inh-caps=${capabilities}`, `--ambient-caps=${capabilities}`, "--", "kvorum"],
    ];
  }
}
