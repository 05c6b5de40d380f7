// Runs each case under env(1) and under every command that runs a program, and compares the results.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { constants } from "node:os";
import { describe, it, type TestContext } from "node:test";
import { isAlive } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { Job, REFERENCE, RUNNERS, useAgent, WITHOUT_SYSTEM_CALLS } from "./program-runners.ts";

const { SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH, SIGURG } =
  constants.signals;
const SIGRTMIN = 34;
/** The variables that `lock` and `template` are meant to set. */
const ADDED_VARIABLES = /(CONSUL_(LOCK|HTTP)|KVORUM_LOCK)_\w+=[^\0]*\0/g;

/** Unlike a shell, Perl changes no variable, and can catch a signal that was ignored. */
const PERL = "#!/usr/bin/perl\n";
const printFile = (path: string) => `${PERL}open F, "${path}"; open O, ">result"; print O <F>;`;
const inShell = (command: string) => `#!/bin/sh\n{ ${command}; } >result\n`;

/** Logs the number of each signal, and each line of its input. Ends at the line `quit`. */
const LOG_EVENTS = `${PERL}use Config;
sub append { open my $file, ">>", $_[0]; print $file "$_[1]\\n" }
my @names = split " ", $Config{sig_name};
for my $number (1, 2, 3, 10, 12, 14, 15, 23, 28, 34..64) {
  $SIG{$names[$number]} = sub { append "events", $number };
}
append "pids", $$;
append "events", "ready";
for (;;) {
  vec(my $input = "", 0, 1) = 1;
  next unless select($input, undef, undef, 0.05) > 0;
  sysread STDIN, my $line, 100 or exit;
  chomp $line;
  exit if $line eq "quit";
  append "events", $line;
}`;

interface StateCase {
  /** Shell code that precedes the command. */
  readonly setup: string;
  readonly program: string;
  /** Shows that the reference has the state in question. */
  readonly expected: RegExp;
}

const ENVIRON = printFile("/proc/self/environ");
const SIGNAL_STATE = inShell("exec grep -E '^Sig(Ign|Blk)' /proc/self/status");
const STATE_CASES: Readonly<Record<string, StateCase>> = {
  "names that a shell drops": {
    setup: "exec env discovery.type=single-node a-b=1 1=2 __proto__=3",
    program: ENVIRON,
    expected: /discovery\.type=single-node\0a-b=1\0/,
  },
  "names that a shell sets": {
    setup: "exec env -u PWD file=a node=b kv_file=c IFS=d OPTIND=7 PS1=e OLDPWD=f",
    program: ENVIRON,
    expected: /file=a\0node=b\0/,
  },
  "bytes that are not UTF-8": {
    setup: "exec env $'A=\\xff\\n\\xc3' $'\\xfe=1' $'\\xfd=2' EMPTY=",
    program: ENVIRON,
    expected: /A=\xff\n\xc3\0\xfe=1\0/,
  },
  "large variables": {
    setup: "large=$(printf %0120000d 1); exec env a.a=$large b.b=$large",
    program: ENVIRON,
    expected: /b\.b=0{119999}1\0/,
  },
  "NODE_OPTIONS, which the command does not obey": {
    setup: "exec env NODE_OPTIONS=--require=/no/such/module",
    program: ENVIRON,
    expected: /NODE_OPTIONS=--require/,
  },
  "no ignored or blocked signal": { setup: "exec", program: SIGNAL_STATE, expected: /Ign:\s0+\n/ },
  "ignored signals": {
    setup: "trap '' HUP INT PIPE TSTP 40; exec",
    program: SIGNAL_STATE,
    expected: /SigIgn:\s0000008000081003/,
  },
  "extra descriptors and no others": {
    setup: "echo text >file; exec 3<file 9<file 10<file 200<file; exec",
    program: `${PERL}@all = </proc/self/fd/*>; open F, "<&=200"; open O, ">result"; print O "@all ", <F>;`,
    expected: /fd\/10 .*fd\/200 .*fd\/3 .*fd\/9 text/,
  },
  "its own PID in LISTEN_PID": {
    setup: "LISTEN_PID=$$ exec",
    program: inShell("echo $((LISTEN_PID - $$))"),
    expected: /^0\n/,
  },
  "blocking standard streams": {
    setup: "exec > >(cat) 2>&1; exec",
    program: inShell("grep -h flags /proc/$$/fdinfo/0 /proc/$$/fdinfo/2"),
    expected: /^(flags:\s\d*0[12]\n){2}$/,
  },
  "resource limits and the umask": {
    setup: "ulimit -Sn 200 -Sc 7; umask 027; exec",
    program: inShell("grep -v 'resident set' /proc/self/limits; umask"),
    expected: /open files\s+200 .*0027/s,
  },
  "a limit on the resident set": {
    setup: "ulimit -Sm 5000; exec",
    program: inShell("ulimit -Sm"),
    expected: /^5000\n/,
  },
  "a shell, if it is a script without #!": {
    setup: "exec",
    program: "echo ran >result",
    expected: /^ran\n/,
  },
};

/** Ways to address a signal, given the PID of a command that leads its process group. */
const TARGETS: Readonly<Record<string, (pid: number) => readonly number[]>> = {
  "the command": (pid) => [pid],
  "the process group": (pid) => [-pid],
  "each process in turn": listFamily,
};

function listFamily(pid: number): readonly number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").match(/\d+/g) ?? [];
  return [pid, ...children.map(Number)];
}

function isSuspended(pid: number): boolean {
  return readFileSync(`/proc/${pid}/stat`, "utf8").includes(") T ");
}

/** Returns the events after a last signal, which the command forwards after any duplicate. */
async function collectEvents(job: Job, command: number): Promise<string> {
  process.kill(command, SIGURG);
  await job.waitFor("events", String(SIGURG));
  return job.read("events");
}

describe("a program under a command, compared with env(1)", { timeout: 600_000 }, () => {
  const put = useAgent();

  /** Adds a test for each runner, which must observe what the reference does. */
  function compare(
    title: string,
    observe: (t: TestContext, runner: string) => Promise<string>,
    expected: RegExp,
    runners: Readonly<Record<string, string>> = RUNNERS,
  ): void {
    for (const [name, runner] of Object.entries(runners))
      it(`${name}: ${title}`, async (t) => {
        const reference = await observe(t, REFERENCE);
        assert.match(reference, expected);
        assert.equal(await observe(t, runner), reference);
      });
  }

  for (const [title, { setup, program, expected }] of Object.entries(STATE_CASES))
    compare(
      `gets ${title}`,
      async (t, runner) => {
        const job = new Job(t, `export -n PWD; ${setup} ${runner}`, program);
        assert.equal(await job.waitForExit(), 0, job.read("output"));
        return job.read("result").replace(ADDED_VARIABLES, "");
      },
      expected,
    );

  compare(
    "gets arguments that are not UTF-8",
    async (t, runner) => {
      const job = new Job(t, `exec ${runner} $'a\\xff' ''`, inShell('printf "<%s>" "$@"'));
      await job.waitForExit();
      return job.read("result");
    },
    /^<a\xff><>$/,
    { env: RUNNERS.env, lock: RUNNERS.lock },
  );

  for (const [target, listPids] of Object.entries(TARGETS)) {
    const observe = (signals: readonly number[]) => async (t: TestContext, runner: string) => {
      const job = new Job(t, `exec ${runner}`, LOG_EVENTS);
      await job.waitFor("events", "ready");
      for (const signal of signals) {
        for (const pid of listPids(job.pid)) process.kill(pid, signal);
        await job.waitFor("events", String(signal));
      }
      return collectEvents(job, job.pid);
    };
    const signals = [SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH, SIGRTMIN + 3, 64, SIGTERM];
    compare(`gets each signal to ${target} once`, observe(signals), /^ready\n(\d+\n){8}$/);
    // `lock` and `template` send their kill signal for an interrupt that only they have received,
    // and `template` reloads on SIGHUP.
    const { env, lock } = RUNNERS;
    const isAlone = target === "the command";
    const interrupts = observe([SIGINT, SIGQUIT, SIGTERM]);
    const title = `gets each interrupt to ${target} once`;
    compare(title, interrupts, /^ready\n2\n3\n15\n23\n$/, isAlone ? { env } : RUNNERS);
    const hangup = observe([SIGHUP]);
    compare(
      `gets SIGHUP to ${target} once`,
      hangup,
      /\n1\n23\n$/,
      isAlone ? { env } : { env, lock },
    );
  }

  compare(
    "gets a signal to the group although it has left the group",
    async (t, runner) => {
      const job = new Job(t, `exec ${runner}`, LOG_EVENTS.replace("use Config;", "$& setpgrp;"));
      await job.waitFor("events", "ready");
      process.kill(-job.pid, SIGUSR1);
      await job.waitFor("events", String(SIGUSR1));
      return collectEvents(job, job.pid);
    },
    /^ready\n10\n23\n$/,
  );

  compare(
    "gets descriptors, and each signal once, without system calls",
    async (t, runner) => {
      const program = LOG_EVENTS.replace('"ready"', 'readlink "/proc/self/fd/7"');
      const job = new Job(t, `${WITHOUT_SYSTEM_CALLS} exec ${runner} 7</dev/zero`, program);
      await job.waitFor("events", "/dev/zero");
      process.kill(-job.pid, SIGUSR1);
      await job.waitFor("events", String(SIGUSR1));
      return collectEvents(job, job.pid);
    },
    /^.dev.zero\n10\n23\n$/,
  );

  compare(
    "can catch a SIGHUP that nohup has ignored",
    async (t, runner) => {
      const job = new Job(t, `exec nohup ${runner}`, LOG_EVENTS);
      await job.waitFor("events", "ready");
      process.kill(job.pid, SIGHUP);
      await job.waitFor("events", String(SIGHUP));
      return collectEvents(job, job.pid);
    },
    /^ready\n1\n23\n$/,
    { env: RUNNERS.env, lock: RUNNERS.lock },
  );

  compare(
    "reads the terminal, is suspended by Ctrl-Z, resumes with fg, and gets one Ctrl-C",
    async (t, runner) => {
      const job = new Job(t, "exec script -qec 'bash --norc -i' /dev/null", LOG_EVENTS);
      job.type(`${runner}\n`);
      await job.waitFor("events", "ready");
      const [program = 0] = job.listPids();
      const group = Number(readFileSync(`/proc/${program}/stat`, "utf8").split(" ")[4]);
      job.type("first\n");
      await job.waitFor("events", "first");
      job.type("\x1a");
      await job.waitFor("output", ".*Stopped.*");
      await until("the program is suspended", () => isSuspended(program));
      job.type("fg; echo status=$?\n");
      await until("the program continues", () => !isSuspended(program));
      job.type("second\n");
      await job.waitFor("events", "second");
      job.type("\x03");
      await job.waitFor("events", String(SIGINT));
      const events = await collectEvents(job, group);
      job.type("quit\n");
      // `template` exits with 12 after its kill signal.
      await job.waitFor("output", runner === RUNNERS.template ? "status=12" : "status=0");
      return events;
    },
    /^ready\nfirst\nsecond\n2\n23\n$/,
  );

  compare(
    "reports the real-time signal that has ended it",
    async (t, runner) => {
      const job = new Job(t, `${runner}; exit $?`, "#!/bin/sh\nkill -37 $$");
      return String(await job.waitForExit());
    },
    /^165$/,
    { env: RUNNERS.env },
  );

  /** A wrapper that passes no signal on, with a child, an orphan and a child in another session. */
  const WRAPPER = `#!/bin/sh
record='echo $$ >>pids; exec sleep 600'
echo $$ >>pids
(env -i /bin/sh -c "$record" &)
setsid sh -c "$record" &
sh -c "$record"
echo done`;

  async function startWrapper(t: TestContext, runner: string): Promise<Job> {
    const job = new Job(t, `exec ${runner}`, WRAPPER);
    await until("all processes run", () => job.listPids().length === 4);
    return job;
  }

  for (const [name, runner] of Object.entries(RUNNERS)) {
    it(`${name}: exits after its descendants, on SIGTERM`, async (t) => {
      const job = await startWrapper(t, runner);
      process.kill(job.pid, "SIGTERM");
      await job.waitForExit();
      assert.deepEqual(job.listPids().filter(isAlive), []);
    });

    it(`${name}: stops the descendants of a program that is killed`, async (t) => {
      const job = new Job(t, `exec ${runner}`, WRAPPER.replace("setsid ", ""));
      await until("all processes run", () => job.listPids().length === 4);
      process.kill(job.listPids()[0] ?? Number.NaN, "SIGKILL");
      await job.waitForExit();
      assert.deepEqual(job.listPids().filter(isAlive), []);
    });

    it(`${name}: has its descendants stopped after SIGKILL, without a second Node until then`, async (t) => {
      const job = await startWrapper(t, runner);
      const names = listFamily(job.pid).map((pid) => readFileSync(`/proc/${pid}/comm`, "utf8"));
      assert.deepEqual(new Set(names.slice(1)), new Set(["sh\n", "program\n"]));
      process.kill(job.pid, "SIGKILL");
      await until("all processes have exited", () => !job.listPids().some(isAlive));
    });

    it(`${name}: sends a draining descendant no second signal after one to the group`, async (t) => {
      // A shell starts background jobs with SIGINT ignored, so `sleep` still needs a signal.
      const wrapper = `#!/bin/sh
cat >logger <<'END'
${LOG_EVENTS}
END
exec 3<&0
sh -c 'echo $$ >>pids; exec sleep 600' &
perl logger <&3 &
wait`;
      const job = new Job(t, `exec ${runner}`, wrapper);
      await until("both run", () => job.listPids().length === 2 && job.read("events") !== "");
      process.kill(-job.pid, SIGINT);
      await until("sleep has exited", () => job.listPids().filter(isAlive).length === 1);
      job.type("last\n");
      await job.waitFor("events", "last");
      job.type("quit\n");
      await job.waitForExit();
      assert.equal(job.read("events"), "ready\n2\nlast\n");
    });
  }

  it("lock: has orphans stopped after SIGKILL, without system calls", async (t) => {
    const runner = RUNNERS.lock.replace("-pass-stdin", "");
    const job = new Job(t, `${WITHOUT_SYSTEM_CALLS} exec ${runner}`, WRAPPER);
    await until("all processes run", () => job.listPids().length === 4);
    process.kill(job.pid, "SIGKILL");
    await until("all processes have exited", () => !job.listPids().some(isAlive));
  });

  it("lock: kills the program at the end of the lease while the command is suspended", async (t) => {
    const job = await startWrapper(t, RUNNERS.lock);
    process.kill(-job.pid, "SIGSTOP");
    await until("all processes have exited", () => !job.listPids().some(isAlive), 25_000);
  });

  it("env: passes the same state to a restarted program, once the orphans are gone", async (t) => {
    await put("restarted", '{"a": 1}');
    const runner = '"$KVORUM" env -from=restarted -wait=0s -- ./program';
    const program = `#!/bin/sh
for pid in $(cat pids); do grep -s "^State:.[^Z]" /proc/$pid/status; done >>result
(sh -c 'echo $$ >>pids; exec sleep 600' &)
until [ "$(wc -l <pids)" = "$A" ]; do sleep 0.05; done
echo "$A $(ulimit -Sn) $(readlink /proc/$$/fd/3)" >>result
exec sleep 600`;
    const job = new Job(t, `: >pids; ulimit -Sn 200; exec ${runner} 3</dev/zero`, program);
    await job.waitFor("result", "1 .*");
    await put("restarted", '{"a": 2}');
    await job.waitFor("result", "2 .*");
    assert.equal(job.read("result"), "1 200 /dev/zero\n2 200 /dev/zero\n");
  });

  it("env: stops what a failed program has left, before it returns to the previous settings", async (t) => {
    await put("reverted", '{"a": 1}');
    const program = `#!/bin/sh
for pid in $(cat pids); do grep -s "^State:.[^Z]" /proc/$pid/status; done >>result
sleep 600 &
echo $! >>pids
echo "$A $(wc -l <pids)" >>result
[ "$A" = 1 ] && wait`;
    const runner = '"$KVORUM" env -from=reverted -wait=0s -- ./program';
    const job = new Job(t, `: >pids; exec ${runner}`, program);
    await job.waitFor("result", "1 1");
    await put("reverted", '{"a": 2}');
    await job.waitFor("result", "1 3");
    assert.equal(job.read("result"), "1 1\n2 2\n1 3\n");
  });
});
