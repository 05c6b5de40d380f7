// Finds the test files and groups them into jobs. Each job runs in a process of its own.
import { readdirSync } from "node:fs";
import { join } from "node:path";

export type Suite = "unit" | "e2e";

export interface Job {
  readonly name: string;
  /** Whether the job consists of unit test files, which run from a bundle. */
  readonly isBundled: boolean;
  /** Paths relative to the repository. */
  readonly files: readonly string[];
}

const E2E_DIRECTORIES = ["test/e2e/", "test/conformance/"];

/**
 * Maximum number of test files per process. The unit tests of a layer share a process because
 * each process must compile and optimize the same code again.
 */
const MAX_FILES_PER_JOB = 50;

/** The longest jobs start first, so that none of them runs alone at the end. */
const START_FIRST = [
  "test/conformance/",
  "test/e2e/docker/",
  "test/e2e/cluster/mixed-versions",
  "test/e2e/",
  "test/unit/server",
  "test/unit/api",
  "test/unit/orchestrator",
  "test/sim",
  "test/unit/daemon",
];

/** Jobs with container engines or a browser, which take most of the suite's time. */
const DEFERRABLE_JOBS = /^test\/(e2e\/(docker|ui)\/|conformance\/(swarm|kubernetes))/;
/** The jobs among them that test the store or an upgrade. */
const ESSENTIAL_JOBS = /cluster-store|upgrade/;

/** The short selection for other versions of Node and Docker: the store, HTTP, TLS and containers. */
export const SMOKE_TESTS = [
  "test/e2e/cluster/store-tour.test.ts",
  "test/e2e/docker/ingress.test.ts",
  "test/e2e/docker/tasks.test.ts",
  "test/unit/agent/network/ingress/",
];

/** Reports whether a run with a time limit starts this job last, and only if time remains. */
export function isDeferrable({ name }: Job): boolean {
  return DEFERRABLE_JOBS.test(name) && !ESSENTIAL_JOBS.test(name);
}

export function findTestFiles(root: string): string[] {
  return readdirSync(join(root, "test"), { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".test.ts"))
    .map((path) => `test/${path}`)
    .sort();
}

export function isE2eFile(file: string): boolean {
  return E2E_DIRECTORIES.some((directory) => file.startsWith(directory));
}

export function planJobs(files: readonly string[]): Job[] {
  const groups = new Map<string, string[]>();
  for (const file of files) {
    const directories = file.split("/").slice(0, -1);
    const depth = file.startsWith("test/unit/") ? 3 : 2;
    const name = isE2eFile(file) ? file : directories.slice(0, depth).join("/");
    groups.set(name, [...(groups.get(name) ?? []), file]);
  }
  const jobs = [...groups].flatMap(([name, members]) => {
    const count = Math.ceil(members.length / MAX_FILES_PER_JOB);
    return Array.from({ length: count }, (_, part) => ({
      name: count === 1 ? name : `${name}-${part + 1}`,
      isBundled: !isE2eFile(name),
      files: members.filter((_file, at) => Math.floor((at * count) / members.length) === part),
    }));
  });
  return jobs.sort((a, b) => getPriority(b) - getPriority(a));
}

function getPriority(job: Job): number {
  const position = START_FIRST.findIndex((prefix) => job.name.startsWith(prefix));
  return position < 0 ? 0 : START_FIRST.length - position;
}
