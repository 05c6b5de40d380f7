const on = (name, host, options = "") =>
  `docker service create -d --no-resolve-image --name ${name} --constraint node.hostname==${host} ${options} idle:1`;
export default {
  title:
    "service discovery and connectivity across two hosts; network inspection on a manager and a worker",
  hosts: 2,
  steps: [
    "docker network create -d overlay --attachable --subnet 10.71.0.0/24 app",
    "docker network create -d overlay --subnet 10.72.0.0/24 quiet",
    'h2: docker network ls --filter driver=overlay --format "{{.Name}}"',
    "h2: docker network inspect app",
    on("a", "h1", "--network app --endpoint-mode dnsrr"),
    on("b", "h2", "--network app --endpoint-mode dnsrr"),
    on("v", "h2", "--network name=app,alias=www --replicas 2"),
    "up a",
    "up b",
    "up v",
    {
      do: 'h2: docker network ls --filter driver=overlay --format "{{.Name}}"',
      sort: true,
      note: "a worker lists only the networks that its tasks use",
    },
    {
      do: "h2: docker network inspect app",
      pick: ["0.Name", "0.Scope", "0.Attachable", "0.Peers", "0.IPAM"],
      sort: ["Peers"],
      mask: { "Peers.Name": "derived from a generated ID" },
      until: (r) => JSON.parse(r.out)[0].Peers.length === 2,
    },
    {
      do: 'docker network inspect app --format "{{range .Containers}}{{println .Name}}{{end}}"',
      sort: true,
    },
    {
      wait: "docker exec ${ct:a.1} ping -c 1 -W 2 b",
      until: /1 packets received/,
      note: "by name",
    },
    { wait: "h2: docker exec ${ct:b.1} ping -c 1 -W 2 tasks.a", until: /1 packets received/ },
    {
      do: "docker exec ${ct:a.1} nslookup tasks.v",
      until: (r) => (r.out.match(/Address/g) || []).length >= 3,
      sort: true,
    },
    { do: "docker exec ${ct:a.1} nslookup v", sort: true, note: "resolves to a single virtual IP" },
    { do: "docker exec ${ct:a.1} nslookup www", sort: true },
    {
      do: 'docker service inspect v --format "{{len .Endpoint.VirtualIPs}} {{.Endpoint.Spec.Mode}}"',
    },
    { do: 'docker service inspect a --format "{{json .Endpoint}}"' },
    {
      do: 'docker network inspect --verbose app --format "{{range $k, $v := .Services}}{{$k}}={{len $v.Tasks}} {{end}}"',
      until: /v=2/,
    },
    "h2: docker run -d --network app --name guest idle:1",
    {
      wait: "h2: docker exec guest ping -c 1 -W 2 a",
      until: /1 packets received/,
      note: "a standalone container on an attachable network",
    },
    { wait: "docker exec ${ct:a.1} ping -c 1 -W 2 guest", until: /1 packets received/ },
    "h2: docker run --rm --network app --ip 10.71.0.99 busybox hostname -i",
    "h2: docker run -d --rm --network quiet busybox true",
    {
      wait: "docker network rm app",
      until: /is in use by service \w+/,
      note: "the error names one of the three services",
    },
    "docker service rm a b v",
    { do: 'h2: docker ps --format "{{.Names}}"', until: (r) => r.out.trim() === "guest" },
    { do: "docker network rm app", note: "the standalone container still uses the network" },
    "h2: docker rm -f guest",
    { do: "docker network rm app", until: (r) => r.exit === 0 || /not found/.test(r.err) },
    {
      do: 'h2: docker network ls --filter driver=overlay --format "{{.Name}}"',
      until: (r) => !/app/.test(r.out),
    },
  ],
};
