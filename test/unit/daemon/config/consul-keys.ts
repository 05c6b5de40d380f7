/**
 * Every key of current Consul's agent configuration, by type. It is written independently of
 * Kvorum's settings table.
 */
const words = (text: string): readonly string[] => text.trim().split(/\s+/);
const under = (sections: string, keys: string): readonly string[] =>
  words(sections).flatMap((section) => words(keys).map((key) => `${section}.${key}`));

const TLS = "tls.defaults tls.internal_rpc tls.https tls.grpc";
const JWT = "auto_config.authorization.static";

export const CONSUL_KEYS = {
  string: [
    ...words(`acl_agent_master_token acl_agent_token acl_token acl_master_token acl_datacenter
      acl_replication_token acl_default_policy acl_down_policy advertise_addr advertise_addr_ipv4
      advertise_addr_ipv6 advertise_addr_wan advertise_addr_wan_ipv4 advertise_addr_wan_ipv6
      alt_domain bind_addr build_date ca_file ca_path cert_file client_addr data_dir datacenter
      default_intention_policy domain encrypt key_file license_path license_poll_base_time
      license_poll_max_time license_update_base_time license_update_max_time log_file log_level
      node_id node_name partition pid_file primary_datacenter revision segment serf_lan serf_wan
      server_name syslog_facility tls_cipher_suites tls_min_version ui_content_path ui_dir version
      version_metadata version_prerelease acl.default_policy acl.down_policy connect.ca_provider
      dns_config.recursor_strategy limits.request_limits.mode raft_logstore.backend
      locality.region locality.zone auto_config.intro_token auto_config.intro_token_file
      autopilot.redundancy_zone_tag autopilot.upgrade_version_tag`),
    ...under("addresses", "dns http https grpc grpc_tls"),
    ...under(
      "acl.tokens",
      `initial_management replication agent_recovery default agent dns master
      agent_master config_file_service_registration`,
    ),
    ...under("cloud", "resource_id client_id client_secret hostname auth_url scada_address"),
    ...under(JWT, "oidc_discovery_url oidc_discovery_ca_cert jwks_url jwks_ca_cert bound_issuer"),
    ...under(
      "telemetry",
      `circonus_api_app circonus_api_token circonus_api_url circonus_broker_id
      circonus_broker_select_tag circonus_check_display_name circonus_check_id circonus_check_tags
      circonus_check_force_metric_activation circonus_check_instance_id circonus_check_search_tag
      circonus_submission_interval circonus_submission_url dogstatsd_addr metrics_prefix
      statsd_address statsite_address`,
    ),
    ...under(TLS, "ca_file ca_path cert_file key_file tls_min_version tls_cipher_suites"),
    ...under(
      "ui_config",
      `dir content_path metrics_provider metrics_provider_options_json
      metrics_proxy.base_url`,
    ),
    ...under("unix_sockets", "group mode user"),
  ],
  duration: [
    ...words(`acl_ttl advertise_reconnect_timeout ae_interval check_deregister_interval_min
      check_reap_interval check_update_interval default_query_time discovery_max_stale
      log_rotate_duration max_query_time primary_gateways_interval raft_snapshot_interval
      reconnect_timeout reconnect_timeout_wan retry_interval retry_interval_wan session_ttl_min
      server_rejoin_age_max sync_coordinate_interval_min acl.policy_ttl acl.role_ttl acl.token_ttl
      autopilot.last_contact_threshold autopilot.server_stabilization_time
      connect.test_ca_leaf_root_change_spread raft_logstore.verification.interval
      telemetry.prometheus_retention_time telemetry.certificate.cache_duration`),
    ...under(
      "consul",
      `coordinate.update_period raft.election_timeout raft.heartbeat_timeout
      raft.leader_lease_timeout server.health_interval`,
    ),
    ...under("dns_config", "max_stale node_ttl recursor_timeout cache_max_age"),
    ...under("gossip_lan gossip_wan", "gossip_interval probe_interval probe_timeout"),
    ...under("http_config", "read_timeout read_header_timeout write_timeout idle_timeout"),
    ...under(JWT, "expiration_leeway not_before_leeway clock_skew_leeway"),
    ...under("limits", "https_handshake_timeout rpc_client_timeout rpc_handshake_timeout"),
    ...under(
      "performance",
      `leave_drain_time rpc_hold_timeout grpc_keepalive_interval
      grpc_keepalive_timeout`,
    ),
  ],
  bool: [
    ...words(`acl_enable_key_list_policy auto_reload_config bootstrap disable_anonymous_signature
      disable_coordinates disable_host_node_id disable_http_unprintable_char_filter
      disable_keyring_file disable_kv_key_validation disable_remote_exec disable_update_check
      discard_check_output enable_acl_replication enable_agent_tls_for_checks enable_debug
      enable_central_service_config enable_local_script_checks enable_script_checks enable_syslog
      encrypt_verify_incoming encrypt_verify_outgoing leave_on_terminate log_json non_voting_server
      raft_prevote_disabled read_replica rejoin_after_leave server skip_leave_on_interrupt
      tls_prefer_server_cipher_suites translate_wan_addrs ui use_streaming_backend verify_incoming
      verify_incoming_https verify_incoming_rpc verify_outgoing verify_server_hostname audit.enabled
      auto_config.enabled auto_config.authorization.enabled ${JWT}.allow_reuse auto_encrypt.tls
      auto_encrypt.allow_tls autopilot.cleanup_dead_servers autopilot.disable_upgrade_migration
      http_config.use_cache peering.enabled peering.test_allow_peer_registrations ui_config.enabled
      raft_boltdb.NoFreelistSync reporting.license.enabled rpc.enable_streaming`),
    ...under(
      "acl",
      `enabled enable_token_replication enable_key_list_policy
      enable_token_persistence msp_disable_bootstrap`,
    ),
    ...under("connect", "enabled enable_mesh_gateway_wan_federation"),
    ...under(
      "dns_config",
      `allow_stale disable_compression enable_truncate only_passing use_cache
      enable_additional_node_meta_txt prefer_namespace`,
    ),
    ...under("raft_logstore", "disable_log_cache verification.enabled boltdb.no_freelist_sync"),
    ...under(
      "telemetry",
      `disable_hostname enable_host_metrics retry_failed_connection
      filter_default disable_per_tenancy_usage_metrics certificate.enabled
      certificate.exclude_auto_renewable`,
    ),
    ...under(TLS, "verify_incoming verify_outgoing verify_server_hostname use_auto_cert"),
  ],
  number: [
    ...words(`bootstrap_expect check_output_max_size log_rotate_bytes log_rotate_max_files protocol
      raft_protocol raft_snapshot_threshold raft_trailing_logs retry_max retry_max_wan segment_limit
      segment_name_limit sync_coordinate_rate_target autopilot.max_trailing_logs
      autopilot.min_quorum cache.entry_fetch_max_burst cache.entry_fetch_rate
      consul.coordinate.update_batch_size consul.coordinate.update_max_batches
      http_config.max_header_bytes performance.raft_multiplier raft_logstore.wal.segment_size_mb
      xds.update_max_per_second`),
    ...under(
      "dns_config",
      "a_record_limit udp_answer_limit soa.refresh soa.retry soa.expire soa.min_ttl",
    ),
    ...under("gossip_lan gossip_wan", "gossip_nodes suspicion_mult retransmit_mult"),
    ...under(
      "limits",
      `http_max_conns_per_client rpc_max_burst rpc_max_conns_per_client rpc_rate
      kv_max_value_size txn_max_req_len request_limits.read_rate request_limits.write_rate`,
    ),
    ...under(
      "ports",
      `dns http https serf_lan serf_wan server grpc grpc_tls proxy_min_port
      proxy_max_port sidecar_min_port sidecar_max_port expose_min_port expose_max_port`,
    ),
    ...under(
      "telemetry.certificate",
      "critical_threshold_days warning_threshold_days info_threshold_days",
    ),
  ],
  strings: [
    ...words(`experiments primary_gateways recursors retry_join retry_join_wan start_join
      start_join_wan serf_lan_allowed_cidrs serf_wan_allowed_cidrs auto_encrypt.dns_san
      auto_encrypt.ip_san http_config.block_endpoints http_config.allow_write_http_from
      telemetry.dogstatsd_tags telemetry.prefix_filter ui_config.metrics_provider_files
      ui_config.metrics_proxy.path_allowlist`),
    ...under("auto_config", "server_addresses dns_sans ip_sans"),
    ...under(JWT, "claim_assertions jwt_supported_algs bound_audiences jwt_validation_pub_keys"),
  ],
  map: words(`node_meta tagged_addresses log_sublevels snapshot_agent connect.ca_config
    dns_config.service_ttl http_config.response_headers ui_config.dashboard_url_templates
    ${JWT}.claim_mappings ${JWT}.list_claim_mappings`),
  objects: words(`checks services watches segments config_entries.bootstrap
    acl.tokens.managed_service_provider ui_config.metrics_proxy.add_headers`),
} as const;

/** Keys of service and check definitions that Kvorum refuses when they are set. */
export const UNSUPPORTED_DEFINITION_KEYS = [
  ...under("check", "os_service namespace partition"),
  ...under("service", "namespace partition locality"),
  ...under("service.proxy", "mode transparent_proxy local_service_socket_path"),
];

/**
 * The agent flags that Consul added after 1.8.7. Older flags are compared with the real Consul
 * binary in an end-to-end test.
 */
export const LATER_FLAGS = words("auto-reload-config grpc-tls-port read-replica");
