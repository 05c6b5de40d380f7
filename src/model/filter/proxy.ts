import {
  booleanFilterType,
  createListFilterType,
  createStructFilterType,
  type FilterType,
  filterField,
  integerFilterType,
  stringFilterType,
} from "./types.ts";

/** Proxy settings as raw JSON. Filters treat a missing field as its Go zero value. */
type Settings = unknown;

function getProperty(name: string): (settings: Settings) => unknown {
  return (settings) =>
    typeof settings === "object" && settings !== null
      ? (Reflect.get(settings, name) as unknown)
      : undefined;
}

function stringField(name: string): FilterType<Settings> {
  const read = getProperty(name);
  return filterField((settings: Settings) => {
    const value = read(settings);
    return typeof value === "string" ? value : "";
  }, stringFilterType);
}

function integerField(name: string): FilterType<Settings> {
  const read = getProperty(name);
  return filterField((settings: Settings) => Number(read(settings) ?? 0), integerFilterType);
}

function booleanField(name: string): FilterType<Settings> {
  const read = getProperty(name);
  return filterField((settings: Settings) => read(settings) === true, booleanFilterType);
}

function structField(name: string, kind: FilterType<Settings>): FilterType<Settings> {
  return filterField(getProperty(name), kind);
}

function structListField(name: string, kind: FilterType<Settings>): FilterType<Settings> {
  const read = getProperty(name);
  return filterField((settings: Settings): readonly Settings[] | undefined => {
    const value = read(settings);
    return Array.isArray(value) ? value : undefined;
  }, createListFilterType(kind));
}

const meshGateway = createStructFilterType<Settings>({ Mode: stringField("Mode") });
const upstream = createStructFilterType<Settings>({
  DestinationType: stringField("DestinationType"),
  DestinationNamespace: stringField("DestinationNamespace"),
  DestinationName: stringField("DestinationName"),
  Datacenter: stringField("Datacenter"),
  LocalBindAddress: stringField("LocalBindAddress"),
  LocalBindPort: integerField("LocalBindPort"),
  MeshGateway: structField("MeshGateway", meshGateway),
});
const exposedPath = createStructFilterType<Settings>({
  ListenerPort: integerField("ListenerPort"),
  Path: stringField("Path"),
  LocalPathPort: integerField("LocalPathPort"),
  Protocol: stringField("Protocol"),
  ParsedFromCheck: booleanField("ParsedFromCheck"),
});

/** Filter type of a service's `Proxy` field. */
export const proxyFilterType: FilterType<Settings> = createStructFilterType<Settings>({
  DestinationServiceName: stringField("DestinationServiceName"),
  DestinationServiceID: stringField("DestinationServiceID"),
  LocalServiceAddress: stringField("LocalServiceAddress"),
  LocalServicePort: integerField("LocalServicePort"),
  Upstreams: structListField("Upstreams", upstream),
  MeshGateway: structField("MeshGateway", meshGateway),
  Expose: structField(
    "Expose",
    createStructFilterType<Settings>({
      Checks: booleanField("Checks"),
      Paths: structListField("Paths", exposedPath),
    }),
  ),
});

/** Filter type of a service's `Connect` field. */
export const connectFilterType: FilterType<Settings> = createStructFilterType<Settings>({
  Native: booleanField("Native"),
});
