import {
  booleanType,
  type FilterType,
  field,
  integerType,
  listOf,
  stringType,
  struct,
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
  return field((settings: Settings) => {
    const value = read(settings);
    return typeof value === "string" ? value : "";
  }, stringType);
}

function integerField(name: string): FilterType<Settings> {
  const read = getProperty(name);
  return field((settings: Settings) => Number(read(settings) ?? 0), integerType);
}

function booleanField(name: string): FilterType<Settings> {
  const read = getProperty(name);
  return field((settings: Settings) => read(settings) === true, booleanType);
}

function structField(name: string, kind: FilterType<Settings>): FilterType<Settings> {
  return field(getProperty(name), kind);
}

function structListField(name: string, kind: FilterType<Settings>): FilterType<Settings> {
  const read = getProperty(name);
  return field((settings: Settings): readonly Settings[] | undefined => {
    const value = read(settings);
    return Array.isArray(value) ? value : undefined;
  }, listOf(kind));
}

const meshGateway = struct<Settings>({ Mode: stringField("Mode") });
const upstream = struct<Settings>({
  DestinationType: stringField("DestinationType"),
  DestinationNamespace: stringField("DestinationNamespace"),
  DestinationName: stringField("DestinationName"),
  Datacenter: stringField("Datacenter"),
  LocalBindAddress: stringField("LocalBindAddress"),
  LocalBindPort: integerField("LocalBindPort"),
  MeshGateway: structField("MeshGateway", meshGateway),
});
const exposedPath = struct<Settings>({
  ListenerPort: integerField("ListenerPort"),
  Path: stringField("Path"),
  LocalPathPort: integerField("LocalPathPort"),
  Protocol: stringField("Protocol"),
  ParsedFromCheck: booleanField("ParsedFromCheck"),
});

/** Filter type of a service's `Proxy` field. */
export const proxyFilterType: FilterType<Settings> = struct<Settings>({
  DestinationServiceName: stringField("DestinationServiceName"),
  DestinationServiceID: stringField("DestinationServiceID"),
  LocalServiceAddress: stringField("LocalServiceAddress"),
  LocalServicePort: integerField("LocalServicePort"),
  Upstreams: structListField("Upstreams", upstream),
  MeshGateway: structField("MeshGateway", meshGateway),
  Expose: structField(
    "Expose",
    struct<Settings>({
      Checks: booleanField("Checks"),
      Paths: structListField("Paths", exposedPath),
    }),
  ),
});

/** Filter type of a service's `Connect` field. */
export const connectFilterType: FilterType<Settings> = struct<Settings>({
  Native: booleanField("Native"),
});
