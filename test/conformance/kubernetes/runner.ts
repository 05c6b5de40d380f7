import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { sleep } from "../../support/until.ts";
import { findMismatch, type Scenario, type Step, SUITE_DIRECTORY } from "./scenario.ts";

export interface RunOptions {
  /** The text of a kubeconfig with embedded credentials. */
  readonly kubeconfig: string;
  /** The network namespace in which commands run. */
  readonly namespace?: string;
  /** The HTTP address of the agent that `kvorum` commands use. */
  readonly agentAddress?: string;
  /** If true, steps that need real containers are skipped. */
  readonly withoutContainers?: boolean;
}

interface Shell {
  readonly prefix: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
}

const TOOLS = ["kubectl", "helm"];
const STEP_TIMEOUT_MS = 120_000;
/**
 * The step timeout to use once an earlier step has timed out. It is short because the remaining
 * steps are likely to time out too.
 */
const TIMEOUT_AFTER_TIMEOUT_MS = 10_000;
const SETUP: Step = {
  line: 0,
  kind: "prepares",
  needsContainers: false,
  command: 'kubectl config set-context --current --namespace "$NS" && make_namespace',
  expected: [],
};

export function findMissingTool(): string | undefined {
  return TOOLS.find((tool) => findCurrentProgram(tool) === undefined);
}

/** Runs a scenario in a new Kubernetes namespace, and returns a report for each failed step. */
export async function runScenario(scenario: Scenario, options: RunOptions): Promise<string[]> {
  const shell = prepareShell(scenario, options);
  const steps = scenario.steps.filter(
    (step) => !(step.needsContainers && options.withoutContainers),
  );
  const failures: string[] = [];
  let timeoutMs = STEP_TIMEOUT_MS;
  try {
    for (const step of [SETUP, ...steps]) {
      const deadline = performance.now() + timeoutMs;
      const failure = await runStep(step, shell, deadline);
      if (failure === undefined) continue;
      failures.push(`${scenario.name}:${step.line}: ${step.command}\n${failure}`);
      if (step.kind === "prepares") break;
      if (performance.now() >= deadline) timeoutMs = TIMEOUT_AFTER_TIMEOUT_MS;
    }
    for (const command of [...scenario.cleanup, "kubectl delete namespace $NS --wait=false"])
      await runCommand(command, shell, STEP_TIMEOUT_MS);
  } finally {
    removeDirectory(shell.cwd);
  }
  return failures;
}

function prepareShell(
  { name, files }: Scenario,
  { kubeconfig, namespace, agentAddress }: RunOptions,
): Shell {
  const cwd = createTempDirectory("kube");
  cpSync(join(SUITE_DIRECTORY, "files"), cwd, { recursive: true });
  for (const [path, text] of new Map([...files, ["kubeconfig", kubeconfig]])) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text, { mode: 0o600 });
  }
  const toolDirectories = TOOLS.flatMap((tool) => findCurrentProgram(tool) ?? []).map(dirname);
  const env = {
    PATH: [...toolDirectories, dirname(PROGRAM), process.env["PATH"]].join(":"),
    HOME: cwd,
    KUBECONFIG: join(cwd, "kubeconfig"),
    NS: `kit-${name}-${randomBytes(3).toString("hex")}`,
    SUITE: SUITE_DIRECTORY,
    ...(agentAddress && { KVORUM_HTTP_ADDR: agentAddress }),
  };
  return { prefix: namespace === undefined ? [] : ["ip", "netns", "exec", namespace], cwd, env };
}

/**
 * Runs a step and returns `undefined` if it succeeds. On failure, returns the reason followed by
 * the last lines of output.
 */
async function runStep(step: Step, shell: Shell, deadline: number): Promise<string | undefined> {
  const timeoutMs = deadline - performance.now();
  for (;;) {
    const { status, output } = await runCommand(step.command, shell, timeoutMs);
    const hasExpectedStatus = status !== null && (status !== 0) === (step.kind === "fails");
    const problem = hasExpectedStatus ? findMismatch(step, output) : `exit status ${status}`;
    if (problem === undefined) return undefined;
    if (step.kind !== "eventually" || performance.now() >= deadline)
      return [problem, ...output.trimEnd().split("\n").slice(-25)].join("\n  | ");
    await sleep(1_000);
  }
}

/**
 * Runs a command in its own process group, and kills the group when the command exits. The status
 * is `null` if the command times out.
 */
function runCommand(
  command: string,
  { prefix, cwd, env }: Shell,
  timeoutMs: number,
): Promise<{ readonly status: number | null; readonly output: string }> {
  const script = `exec 2>&1; . "$SUITE/functions.sh"; ${command}`;
  const [program = "", ...args] = [...prefix, "bash", "-o", "pipefail", "-c", script];
  const child = spawn(program, args, {
    cwd,
    env,
    detached: true,
    stdio: ["ignore", "pipe", "ignore"],
  });
  const killGroup = (): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    } catch {
      // Every process of the group has already exited.
    }
  };
  const timer = setTimeout(killGroup, timeoutMs);
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => (output += text));
  child.on("exit", killGroup);
  return new Promise((resolve, reject) => {
    child.on("error", reject).on("close", (status) => {
      clearTimeout(timer);
      resolve({ status, output });
    });
  });
}
