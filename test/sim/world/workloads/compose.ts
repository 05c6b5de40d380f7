import type { RunStateChange } from "../../../../src/model/workload/index.ts";
import type { SimRandom } from "../../engine/random.ts";
import { ComposeClient } from "./compose-client.ts";
import { findService, readServiceRelease } from "./rows.ts";
import {
  buildPadding,
  type FrontEnd,
  HELPER_IMAGE,
  MAX_REPLICAS,
  type Operation,
  type Release,
  type Workload,
} from "./workload.ts";

const SERVER = { image: HELPER_IMAGE, restart: "always", stop_grace_period: "3s" };
const HEALTH_CHECK = { test: ["CMD", "check"], interval: "2s", retries: 4 };

export function createComposeFrontEnd(random: SimRandom): FrontEnd {
  return {
    workloads: [
      createProject("shop", buildShop),
      createProject("blog", (release) => buildBlog(release, random)),
    ],
    operations: {},
  };
}

/** Builds a project whose releases wait for a migration, which waits for a healthy database. */
function buildShop(release: Release): object {
  const migrate = {
    image: release.image.replace(/^.*:/, "sim/complete:"),
    restart: "on-failure",
    depends_on: { db: { condition: "service_healthy" } },
  };
  const web = {
    ...buildWeb(release),
    healthcheck: HEALTH_CHECK,
    depends_on: { migrate: { condition: "service_completed_successfully" } },
  };
  return { services: { db: { ...SERVER, healthcheck: HEALTH_CHECK }, migrate, web } };
}

/** Builds a project whose config changes, and whose cache and sidecar come and go. */
function buildBlog(release: Release, random: SimRandom): object {
  const hasCache = random.chance(0.6);
  const web = { ...buildWeb(release), configs: ["site"], depends_on: hasCache ? ["cache"] : [] };
  const exporter = { ...SERVER, network_mode: "service:cache" };
  return {
    services: { web, ...(hasCache && { cache: SERVER, exporter }) },
    configs: { site: { content: random.pick(["light", "dark"]) } },
  };
}

function buildWeb(release: Release): object {
  const { image, replicas } = release;
  return {
    ...SERVER,
    image,
    environment: { PADDING: buildPadding(release) },
    deploy: { replicas },
  };
}

function createProject(name: string, buildFile: (release: Release) => object): Workload {
  const setRunState =
    (action: RunStateChange["action"]): Operation =>
    (connection) =>
      new ComposeClient(connection).setRunState(name, action);
  return {
    name,
    isJob: false,
    maxReplicas: MAX_REPLICAS,
    operations: {
      stop: setRunState("stop"),
      start: setRunState("start"),
      restart: setRunState("restart"),
    },
    deploy: (connection, release) => new ComposeClient(connection).up(name, buildFile(release)),
    remove: (connection) => new ComposeClient(connection).down(name),
    readRelease: (view) => readServiceRelease(findService(view, `${name}_web`)),
    owns: ({ spec }) => spec.Namespace === name,
    isOverridden: () => false,
  };
}
