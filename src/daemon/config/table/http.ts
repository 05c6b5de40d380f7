import { bool, duration, float, int, text, textMap, texts, uint64 } from "./entry.ts";

export const HTTP = {
  blockEndpoints: texts("http_config.block_endpoints", "Beginnings of paths that are answered with 403.", { shown: "HTTPBlockEndpoints" }),
  responseHeaders: textMap("http_config.response_headers", "Headers that each answer gets.", { shown: "HTTPResponseHeaders" }),
  allowWriteHttpFrom: texts("http_config.allow_write_http_from", "Network (CIDR) from which HTTP writes are allowed.", {
    flag: "allow-write-http-from",
    shown: "AllowWriteHTTPFrom",
  }),
  allowAdminFrom: texts(
    "http_config.allow_admin_from",
    "Networks (CIDR) whose clients may administer a restricted swarm, in addition to root and the agent's user.",
    {
      own: true,
    },
  ),
  allowedHosts: texts(
    "http_config.allowed_hosts",
    "Further host names whose web pages may use privileged routes, such as `kvorum.example.com` or `*.example.com`.",
    {
      own: true,
    },
  ),
  useCache: bool("http_config.use_cache", "Follows `?cached`.", { default: true, shown: "HTTPUseCache" }),
  debug: bool("enable_debug", "Serves profiles under `/debug/pprof/`.", { inDev: true, shown: "EnableDebug" }),
  disableUnprintableCharFilter: bool("disable_http_unprintable_char_filter", "Lets keys be written whose names have control characters.", {
    shown: "DisableHTTPUnprintableCharFilter",
  }),
};

export const UNIX_SOCKETS = {
  user: text("unix_sockets.user", "Owner of these sockets, by name or number. Only root can give them away.", { shown: "UnixSocketUser" }),
  group: text("unix_sockets.group", "Group of the sockets in `addresses`, by name or number.", { shown: "UnixSocketGroup" }),
  mode: text("unix_sockets.mode", "Mode of these sockets, in octal digits: `0660`.", { shown: "UnixSocketMode" }),
};

export const UI = {
  enabled: bool("ui", "Serves the web UI.", { inDev: true, flag: "ui", shown: "EnableUI" }),
  dir: text("ui_dir", "Folder with a web UI of your own.", { flag: "ui-dir", shown: "UIDir", effect: "none" }),
  contentPath: text("ui_content_path", "Path of the web UI; /ui/ when not given.", { default: "/ui/", flag: "ui-content-path" }),
};

export const LIMITS = {
  httpMaxConnsPerClient: int("limits.http_max_conns_per_client", "Most HTTP connections of one client address; 0: no limit.", {
    default: 200,
    reloads: true,
    shown: "HTTPMaxConnsPerClient",
  }),
  httpMaxRequestsPerClient: float("limits.http_max_requests_per_client", "Most API requests a second of one client address; 0: no limit.", {
    own: true,
    reloads: true,
  }),
  httpMaxBytesPerClient: float("limits.http_max_bytes_per_client", "Most bytes a second to and from one client address; 0: no limit.", {
    own: true,
    reloads: true,
  }),
  httpsHandshakeTimeoutMs: duration("limits.https_handshake_timeout", "How long a TLS handshake may take.", { default: "5s", shown: "HTTPSHandshakeTimeout" }),
  rpcHandshakeTimeoutMs: duration("limits.rpc_handshake_timeout", "How long another agent may take to say who it is.", {
    default: "5s",
    shown: "RPCHandshakeTimeout",
  }),
  rpcMaxConnsPerClient: int("limits.rpc_max_conns_per_client", "Most connections of one agent to a server.", {
    default: 100,
    reloads: true,
    shown: "RPCMaxConnsPerClient",
  }),
  rpcRate: float("limits.rpc_rate", "Calls a second that a client agent may make to servers; -1: no limit.", {
    default: -1,
    reloads: true,
    shown: "RPCRateLimit",
  }),
  rpcMaxBurst: int("limits.rpc_max_burst", "Calls that `rpc_rate` lets through at once.", { default: 1000, reloads: true, shown: "RPCMaxBurst" }),
  kvMaxValueBytes: uint64("limits.kv_max_value_size", "Most bytes in a value.", { default: 512 * 1024, unit: "bytes", shown: "KVMaxValueSize" }),
  txnMaxReqBytes: uint64("limits.txn_max_req_len", "Most bytes in a transaction.", { unit: "bytes", default: 512 * 1024, shown: "TxnMaxReqLen" }),
};
