// The recipes of docs/reference/backup.md, as written, with real databases under updates.
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { missingForSite, PGBENCH_SUMS, readRecipe, Site } from "./bad-day/site.ts";
import { buildPostgresArchive, POSTGRES_ENV } from "./postgres-cluster.ts";

const CLIENTS = ["mariadb", "mariadb-backup", "mbstream", "my_print_defaults", "sqlite3"];
const PROGRAMS = ["/usr/sbin/mariadbd", ...CLIENTS.map((name) => `/usr/bin/${name}`)];
const MISSING = missingForSite ?? PROGRAMS.find((path) => !existsSync(path));

const TABLES =
  "create table a (n int); create table b (n int); insert into a values (0); insert into b values (0);";
const UPDATE = "begin; update a set n = n + 1; update b set n = n + 1; commit;";
const UPDATES = `while sleep 0.02; do echo '${UPDATE}'; done`;
const SUMS = "select a.n, b.n from a, b";
const MARIADB = "mariadb -N -pexample";
const SQLITE = "/usr/bin/sqlite3 -bail -cmd '.timeout 60000' /data/app.db";

/** Returns the commands that make a program die in the middle of its copy, and that undo this. */
function limitFileSize(program: string): { breakHook: string; repairHook: string } {
  const script = `#!/bin/sh\nulimit -c 0; ulimit -f 1000; exec /usr/bin/${program} "$@"`;
  const path = `/bin/${program}`;
  return { breakHook: `echo '${script}' > ${path}; chmod +x ${path}`, repairHook: `rm ${path}` };
}

const DATABASES = {
  PostgreSQL: {
    service: "db",
    // As in the official image, the server replaces its entrypoint.
    command: `sed -i 's/postgres -c \\(.*\\) &/exec postgres -c \\1/' /bin/start-postgres; exec start-postgres`,
    copy: "$PGDATA/pgsql_tmp.backup",
    breakHook: "umask 077; touch $PGDATA/postgresql.conf.bak",
    repairHook: "rm $PGDATA/postgresql.conf.bak",
    create: "pgbench -iq",
    update: "pgbench -n -R 20 -T 600",
    readSums: `psql -Atc '${PGBENCH_SUMS}'`,
    // Only a restored base backup leaves this file.
    checkHookRan: "test -f $PGDATA/backup_label.old",
  },
  MariaDB: {
    service: "db",
    command: `chmod 1777 /tmp; mkdir -m 777 -p /run/mysqld
      flags="--user=postgres --datadir=/var/lib/mysql --innodb-log-file-size=8M"
      [ -d /var/lib/mysql/mysql ] || mariadb-install-db --force --skip-test-db $$flags
      exec mariadbd $$flags`,
    copy: "/var/lib/mysql/backup.stream",
    ...limitFileSize("mariadb-backup"),
    create: `mariadb -e "create database shop; use shop; ${TABLES} alter user root@localhost identified by 'example'"`,
    update: `${UPDATES} | ${MARIADB} shop`,
    readSums: `${MARIADB} shop -e '${SUMS}'`,
    checkHookRan: "test -f /var/lib/mysql/backup-my.cnf",
  },
  SQLite: {
    service: "app",
    command: "trap exit TERM; sleep 1000 & wait",
    copy: "/data/app.backup",
    ...limitFileSize("sqlite3"),
    create: `${SQLITE} 'pragma journal_mode = wal; ${TABLES} create table c as select zeroblob(40000000)'`,
    update: `${UPDATES} | ${SQLITE}`,
    readSums: `${SQLITE} '${SUMS}'`,
    checkHookRan: "cmp /data/app.db /data/app.backup",
  },
};

describe("the manual's recipe", { timeout: 1_100_000 }, () => {
  let site: Site;

  before(async () => {
    if (MISSING) return;
    site = new Site(1);
    await site.start("1h");
    const files = ["/usr/bin/mariadb-install-db", "/usr/share/mysql"];
    const archive = await buildPostgresArchive(site.directory, { programs: PROGRAMS, files });
    await site.host("h1").engine("import", archive, "databases:test");
    await site.shell("kvorum backup init");
  });
  after(() => site?.[Symbol.asyncDispose]());

  async function exec(service: string, script: string, ...flags: string[]): Promise<string> {
    const host = site.host("h1");
    const container = await host.engine("ps", "-qf", `name=${service}`);
    return host.engine("exec", ...flags, container, "sh", "-ec", script);
  }

  async function deploy(
    heading: keyof typeof DATABASES,
    changes: object = {},
    name = heading.toLowerCase(),
  ): Promise<void> {
    const { service, command } = DATABASES[heading];
    const PATH = `${POSTGRES_ENV.PATH}:/usr/bin:/usr/sbin`;
    const override = {
      image: "databases:test",
      pull_policy: "never",
      command: ["sh", "-ec", command],
      environment: { ...POSTGRES_ENV, PATH, MARIADB_ROOT_PASSWORD: "example" },
      ...(heading === "PostgreSQL" && { stop_signal: "SIGINT" }),
      ...changes,
    };
    site.write("compose.yaml", readRecipe(heading));
    site.write(
      "compose.override.yaml",
      JSON.stringify({ name, services: { [service]: override } }),
    );
    await site.shell("kvorum compose up -d");
  }

  for (const heading of ["PostgreSQL", "MariaDB", "SQLite"] as const)
    it(`restores ${heading} to consistent data`, async (t) => {
      if (MISSING) return cannotRun(t, MISSING);
      const { service, create, update, readSums, checkHookRan } = DATABASES[heading];
      const name = `${heading.toLowerCase()}_${service}`;
      await deploy(heading);
      await untilSucceeds("the tables exist", () => exec(name, create));
      await exec(name, update, "--detach");
      await until("the updates run", async () => /[1-9]/.test(await exec(name, readSums)));
      const list = `kvorum volume ls --filter service=${name}`;
      assert.match(await site.shell(list), / none$/m);
      await site.shell(`kvorum volume backup $(${list} -q)`);
      assert.match(
        await site.shell(`kvorum volume restore --force $(${list} -q)`),
        /restored from/,
      );
      const sums = await untilSucceeds("the database answers", () => exec(name, readSums));
      assert.match(sums, /^(-?[1-9]\d*)([|\t]\1)+$/);
      await exec(name, checkHookRan);
    });

  for (const heading of ["PostgreSQL", "MariaDB", "SQLite"] as const)
    it(`keeps ${heading} serving when its hook fails or its disk is short`, async (t) => {
      if (MISSING) return cannotRun(t, MISSING);
      const { service, create, update, readSums, copy, breakHook, repairHook } = DATABASES[heading];
      const project = `${heading.toLowerCase()}-faults`;
      const name = `${project}_${service}`;
      const root = await site.host("h1").engine("info", "-f", "{{.DockerRootDir}}");
      const volume = { PostgreSQL: "pg", MariaDB: "maria", SQLite: undefined }[heading];
      const disk = volume ? `${root}/volumes/${project}_${volume}` : join(site.directory, project);
      await site.shell(`mkdir ${disk}; mount -t tmpfs -o size=400m tmpfs ${disk}`);
      await deploy(heading, volume ? {} : { volumes: [`${disk}:/data`] }, project);
      t.after(() => site.shell(`kvorum compose -p ${project} kill`));
      await untilSucceeds("the tables exist", () => exec(name, create));
      // The client keeps one connection, and ends at its first error.
      await exec(name, `${update} || touch /tmp/failed`, "--detach");
      const checkUnharmed = async (): Promise<void> => {
        const sums = await exec(name, readSums);
        await until("the client writes", async () => (await exec(name, readSums)) !== sums);
        await exec(name, `test ! -e /tmp/failed; test ! -e ${copy}`);
      };
      const backUp = () =>
        site.shell(`kvorum volume backup $(kvorum volume ls -q --filter service=${name})`);
      await checkUnharmed();

      await exec(name, breakHook);
      await assert.rejects(backUp(), /the hook failed/);
      await checkUnharmed();
      await exec(name, repairHook);

      await site.shell(`mount -o remount,size=$(($(du -sk ${disk} | cut -f1) * 3 / 2))k ${disk}`);
      await assert.rejects(backUp(), /no room to copy/);
      await checkUnharmed();

      await site.shell(`mount -o remount,size=400m ${disk}`);
      await backUp();
    });

  it("brings back the missing directory of a bind mount", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    const { readSums } = DATABASES.SQLite;
    const sums = await exec("sqlite_app", readSums);
    rmSync(join(site.directory, "data"), { recursive: true });
    await site.shell("kvorum service update -d --force sqlite_app");
    await until("it is missing", async () => /missing/.test(await site.shell("kvorum volume ls")));
    await site.shell("kvorum volume restore --missing");
    assert.equal(
      await untilSucceeds("the database answers", () => exec("sqlite_app", readSums)),
      sums,
    );
  });

  it("replaces a recorded hook that fails, and no task starts before that", async (t) => {
    if (MISSING) return cannotRun(t, MISSING);
    await deploy("SQLite", { labels: { "kvorum.backup.restore": "echo a typo; exit 3" } });
    await until("the volume has the hook", () =>
      site.shell("kvorum volume inspect $PWD/data | grep typo"),
    );
    await assert.rejects(
      site.shell("kvorum volume backup $PWD/data; kvorum volume restore --force $PWD/data"),
      /restore hook failed: a typo \(exit code 3\)/,
    );
    await until("status says why", () => site.shell("kvorum status | grep 'a typo'"));
    assert.equal(await site.host("h1").engine("ps", "-qf", "name=sqlite_app"), "");
    await deploy("SQLite");
    await site.shell("kvorum volume confirm --hook $PWD/data");
    await untilSucceeds("the task runs", () => exec("sqlite_app", DATABASES.SQLite.checkHookRan));
  });
});
