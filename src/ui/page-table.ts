// The table of pages. The browser tests visit each one.

type Matcher = (segments: readonly string[]) => boolean;

/** Matches the first page of an area. */
const matchList =
  (...areas: readonly string[]): Matcher =>
  ([area = "", ...rest]) =>
    areas.includes(area) && rest.join("") === "";

/** Matches all pages of an area. */
const matchArea =
  (...areas: readonly string[]): Matcher =>
  ([area = ""]) =>
    areas.includes(area);

export const ACL_SECTIONS = ["tokens", "policies", "roles"] as const;
export type AclSection = (typeof ACL_SECTIONS)[number];

export function findAclSection(segment = ""): AclSection | undefined {
  return ACL_SECTIONS.find((section) => section === (segment || "tokens"));
}

const isAclPage: Matcher = ([area, section]) =>
  area === "acls" && findAclSection(section) !== undefined;

/** The pages, with the path segments after the datacenter that select them. The first match wins. */
export const PAGES = {
  overview: matchList("", "overview"),
  intentions: ([area, , tab]) =>
    area === "intentions" || (area === "services" && tab === "intentions"),
  services: matchList("services", "tasks"),
  instance: ([area, , , , id = ""]) => area === "services" && id !== "",
  service: matchArea("services", "tasks"),
  tasks: matchList("all-tasks"),
  nodes: matchList("nodes"),
  node: matchArea("nodes"),
  key: ([area, ...rest]) => area === "kv" && rest.join("/").endsWith("/edit"),
  folder: matchArea("kv"),
  applications: matchList("applications", "stacks"),
  application: matchArea("applications"),
  cluster: matchList("cluster"),
  notifications: matchList("notifications"),
  events: matchList("events"),
  "acl-list": (segments) => isAclPage(segments) && (segments[2] ?? "") === "",
  "acl-item": isAclPage,
  settings: matchList("setting"),
  compose: matchList("compose"),
  volumes: matchList("volumes"),
  volume: matchArea("volumes"),
  routes: matchList("routes"),
  route: matchArea("routes"),
  "shared-objects": matchList("secrets", "configs", "networks"),
  "shared-object": matchArea("secrets", "configs", "networks"),
  kubernetes: matchList("kubernetes"),
  "kubernetes-object": matchArea("kubernetes"),
  "not-found": () => true,
} as const satisfies Record<string, Matcher>;

export type PageName = keyof typeof PAGES;

export function matchPage(segments: readonly string[]): PageName {
  const names = Object.keys(PAGES) as PageName[];
  return names.find((name) => PAGES[name](segments)) ?? "not-found";
}
