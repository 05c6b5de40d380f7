import { keys } from "../schema/kinds.ts";
import {
  bool,
  definitions,
  duration,
  float,
  int,
  type SettingEntry,
  text,
  texts,
} from "./entry.ts";

/**
 * Consul 1.8.7 settings that are accepted but ignored: service mesh, Enterprise features, Circonus
 * and legacy ACL replication.
 */
export const UNUSED: readonly SettingEntry[] = [
  bool("acl.msp_disable_bootstrap", "", { effect: "enterprise" }),
  duration("acl.policy_ttl", "", { default: "30s", shown: "ACLPolicyTTL", effect: "none" }),
  duration("acl.role_ttl", "", { shown: "ACLRoleTTL", effect: "none" }),
  text("acl.disabled_ttl", "", { default: "2m0s", shown: "ACLDisabledTTL", effect: "none" }),
  definitions("acl.tokens.managed_service_provider", "Consul Enterprise only.", {
    of: () => keys({ string: "accessor_id secret_id" }),
    list: true,
    effect: "enterprise",
  }),
  text("acl_disabled_ttl", "", { effect: "none" }),
  bool("auto_config.authorization.static.allow_reuse", "", { effect: "none" }),
  texts("auto_config.dns_sans", "", { shown: "AutoConfig.DNSSANs", effect: "none" }),
  texts("auto_config.ip_sans", "", { shown: "AutoConfig.IPSANs", effect: "none" }),
  texts("auto_encrypt.dns_san", "", { shown: "AutoEncryptDNSSAN", effect: "none" }),
  texts("auto_encrypt.ip_san", "", { shown: "AutoEncryptIPSAN", effect: "none" }),
  int("cache.entry_fetch_max_burst", "", {
    default: 2,
    shown: "Cache.EntryFetchMaxBurst",
    effect: "none",
  }),
  float("cache.entry_fetch_rate", "", {
    default: Number.MAX_VALUE,
    shown: "Cache.EntryFetchRate",
    effect: "none",
  }),
  definitions("config_entries.bootstrap", "", { list: true, effect: "none" }),
  bool("connect.enabled", "", { shown: "ConnectEnabled", effect: "none" }),
  bool("connect.enable_mesh_gateway_wan_federation", "", {
    shown: "ConnectMeshGatewayWANFederationEnabled",
    effect: "none",
  }),
  text("connect.ca_provider", "", { shown: "ConnectCAProvider", effect: "none" }),
  text("connect.test_ca_leaf_root_change_spread", "", {
    default: "0s",
    shown: "ConnectTestCALeafRootChangeSpread",
    effect: "none",
  }),
  definitions("connect.ca_config", "", { effect: "none" }),
  int("consul.coordinate.update_batch_size", "", {
    default: 128,
    shown: "ConsulCoordinateUpdateBatchSize",
    effect: "none",
  }),
  int("consul.coordinate.update_max_batches", "", {
    default: 5,
    shown: "ConsulCoordinateUpdateMaxBatches",
    effect: "none",
  }),
  text("consul.raft.election_timeout", "", { effect: "none" }),
  text("consul.raft.heartbeat_timeout", "", { effect: "none" }),
  text("consul.raft.leader_lease_timeout", "", { effect: "none" }),
  text("consul.server.health_interval", "", {
    default: "2s",
    shown: "ConsulServerHealthInterval",
    effect: "none",
  }),
  text("telemetry.circonus_api_app", "", { shown: "Telemetry.CirconusAPIApp", effect: "none" }),
  text("telemetry.circonus_api_token", "", {
    shown: "Telemetry.CirconusAPIToken",
    secret: true,
    effect: "none",
  }),
  text("telemetry.circonus_api_url", "", { shown: "Telemetry.CirconusAPIURL", effect: "none" }),
  text("telemetry.circonus_broker_id", "", { shown: "Telemetry.CirconusBrokerID", effect: "none" }),
  text("telemetry.circonus_broker_select_tag", "", {
    shown: "Telemetry.CirconusBrokerSelectTag",
    effect: "none",
  }),
  text("telemetry.circonus_check_display_name", "", {
    shown: "Telemetry.CirconusCheckDisplayName",
    effect: "none",
  }),
  text("telemetry.circonus_check_force_metric_activation", "", {
    shown: "Telemetry.CirconusCheckForceMetricActivation",
    effect: "none",
  }),
  text("telemetry.circonus_check_id", "", { shown: "Telemetry.CirconusCheckID", effect: "none" }),
  text("telemetry.circonus_check_instance_id", "", {
    shown: "Telemetry.CirconusCheckInstanceID",
    effect: "none",
  }),
  text("telemetry.circonus_check_search_tag", "", {
    shown: "Telemetry.CirconusCheckSearchTag",
    effect: "none",
  }),
  text("telemetry.circonus_check_tags", "", {
    shown: "Telemetry.CirconusCheckTags",
    effect: "none",
  }),
  text("telemetry.circonus_submission_interval", "", {
    shown: "Telemetry.CirconusSubmissionInterval",
    effect: "none",
  }),
  text("telemetry.circonus_submission_url", "", {
    shown: "Telemetry.CirconusSubmissionURL",
    effect: "none",
  }),
  bool("dns_config.prefer_namespace", "", { reloads: true, effect: "enterprise" }),
  bool("non_voting_server", "Non-voting servers are a Consul Enterprise feature.", {
    flag: "non-voting-server",
    shown: "NonVotingServer",
    effect: "enterprise",
  }),
  text("segment", "Network segments are a Consul Enterprise feature.", {
    flag: "segment",
    shown: "SegmentName",
    effect: "enterprise",
  }),
  definitions("segments", "", {
    of: () => keys({ string: "advertise bind name", int: "port", bool: "rpc_listener" }),
    list: true,
    effect: "none",
  }),
  int("segment_limit", "", { default: 64, shown: "SegmentLimit", effect: "none" }),
  int("segment_name_limit", "", { default: 64, shown: "SegmentNameLimit", effect: "none" }),
  texts("primary_gateways", "Address of a mesh gateway in the primary datacenter.", {
    flag: "primary-gateway",
    shown: "PrimaryGateways",
    effect: "none",
  }),
  duration("primary_gateways_interval", "", {
    default: "30s",
    shown: "PrimaryGatewaysInterval",
    effect: "none",
  }),
  bool("enable_acl_replication", "", { effect: "none" }),
  bool("enable_central_service_config", "", {
    shown: "EnableCentralServiceConfig",
    effect: "none",
  }),
  text("revision", "", { effect: "none" }),
  text("version", "", { effect: "none" }),
  text("version_prerelease", "", { effect: "none" }),
];
